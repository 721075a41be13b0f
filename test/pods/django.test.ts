// The shop of docs/guide/django.md, deployed by that page's commands.
import { expect } from "bun:test";
import { blockWith } from "../repo/docs/shell.ts";
import type { Database } from "./cluster/database.ts";
import { type Namespace, poll } from "./cluster/namespace.ts";
import { EXAMPLE, SHOP_IMAGE } from "./django-image.ts";
import { describeInPods } from "./scenario.ts";

const WORKERS = "deployment/shop-worker";
const WORKER_PODS = "app=shop-worker";
const WRONG_SERVER = "HEDGEROW_SERVER=http://hedgerow-typo:9090";

async function deployShop(namespace: Namespace, database: Database): Promise<void> {
  await namespace.cluster.load(SHOP_IMAGE);
  await database.sql(`CREATE ROLE shop LOGIN PASSWORD 'secret';
    GRANT CREATE ON SCHEMA public TO shop; GRANT shop TO CURRENT_USER`);
  await namespace.shell(`
    printf '%s\\n' PGHOST=db.example PGDATABASE=my_database PGUSER=shop PGPASSWORD=secret SECRET_KEY=key >shop.env
    kubectl -n my-namespace create secret generic shop --from-env-file shop.env
    cp ${EXAMPLE}/deployment.yaml .
    ${blockWith("docs/guide/django.md", "k8s manifest")}`);
  await namespace.kubectl("rollout", "status", "deployment");
  await namespace.kubectl("exec", "deployment/shop", "--", "python", "manage.py", "migrate");
  await database.sql("INSERT INTO shop_show (id, seats) VALUES (1, 100)");
}

/** Orders at the web servers' Service, and waits until a worker has run the call that the order has queued. */
async function expectOrderToRun(namespace: Namespace, database: Database): Promise<void> {
  const keys = () => namespace.hedgerow("keys", "--internal");
  const before = await keys();
  const response = await namespace.shell(`
    ip=$(kubectl -n my-namespace get service shop -o jsonpath={.spec.clusterIP})
    until curl -s -o /dev/null http://$ip; do sleep 1; done # the Service has its endpoints
    curl -sS --fail-with-body -d seats=1 http://$ip/shows/1/orders`);
  expect(JSON.parse(response)).toMatchObject({ order: expect.any(Number) });
  await poll(
    "a worker has run the queued call",
    async () => (await database.sql("SELECT key FROM hedgerow.logtable_inbox")) === "",
  );
  expect(await keys()).not.toBe(before);
}

async function readyWorkers(namespace: Namespace): Promise<string[]> {
  const pods = await namespace.pods(WORKER_PODS);
  return pods.filter((pod) => pod.isReady && !pod.isTerminating).map(({ name }) => name);
}

/** Rolls out a variable. Returns the former workers that are still ready when a new one has logged its `problem`. */
async function survivorsOf(
  namespace: Namespace,
  variable: string,
  problem: RegExp,
): Promise<string[]> {
  const [former, known] = [await readyWorkers(namespace), namespace.podsThatLogged(problem)];
  await namespace.kubectl("set", "env", WORKERS, variable);
  await poll(
    `a new worker has logged ${problem}`,
    () => namespace.podsThatLogged(problem).difference(known).size,
  );
  return (await readyWorkers(namespace)).filter((name) => former.includes(name));
}

async function untilWorkersRolledOut(namespace: Namespace): Promise<void> {
  await namespace.kubectl("rollout", "status", WORKERS);
}

describeInPods("the Django guide", (scenario) => {
  scenario(
    "the shop serves through a rollout, and a wrong token or password stops the next",
    async (namespace, database) => {
      await deployShop(namespace, database);
      await expectOrderToRun(namespace, database);
      const first = await readyWorkers(namespace);
      await namespace.kubectl("rollout", "restart", WORKERS);
      await untilWorkersRolledOut(namespace);
      const healthy = await readyWorkers(namespace);
      expect(new Set([...first, ...healthy]).size).toBe(4);

      for (const [variable, problem] of [
        ["HEDGEROW_TOKEN=a-wrong-token-0123456789abcdef0123", /need a valid token/],
        ["PGPASSWORD=wrong", /password authentication failed/],
      ] as const) {
        expect(await survivorsOf(namespace, variable, problem)).toEqual(healthy);
        await expectOrderToRun(namespace, database);
        await namespace.kubectl("rollout", "undo", WORKERS);
        await untilWorkersRolledOut(namespace);
      }
    },
  );

  scenario(
    "a wrong server stops a rollout, which replaces all workers without the probe",
    async (namespace, database) => {
      await deployShop(namespace, database);
      const healthy = await readyWorkers(namespace);
      expect(healthy).toHaveLength(2);
      // The new worker waits a minute for its nodes, and then exits.
      const problem = /^CommandError.*hedgerow-typo/;
      expect(await survivorsOf(namespace, WRONG_SERVER, problem)).toEqual(healthy);
      await expectOrderToRun(namespace, database);

      // The negative control.
      const patch = [{ op: "remove", path: "/spec/template/spec/containers/0/readinessProbe" }];
      await namespace.kubectl("patch", WORKERS, "--type=json", "-p", JSON.stringify(patch));
      await untilWorkersRolledOut(namespace);
      expect(await readyWorkers(namespace)).not.toContainAnyValues(healthy);
    },
  );
});
