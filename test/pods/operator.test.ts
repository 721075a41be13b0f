import { expect } from "bun:test";
import { blockWith } from "../repo/docs/shell.ts";
import { type Namespace, poll } from "./cluster/namespace.ts";
import { bundle, copy, imageOf, PYTHON, program } from "./images.ts";
import { deployAttached, deployNodes, runClient, whileForwarded } from "./manual-steps.ts";
import { describeInPods } from "./scenario.ts";

const SERVICE = "hedgerow.my-namespace.svc.cluster.local";
const ORDERS_IMAGE = imageOf("orders", [
  program("node"),
  bundle("examples/orders.mjs", "/orders.mjs"),
]);
const DOCUMENTS_IMAGE = imageOf(
  "documents",
  [PYTHON, copy("examples/documents", "/app")],
  ["python", "/app/server.py"],
);
const GAME_IMAGE = imageOf(
  "game",
  [PYTHON, copy("examples/tic-tac-toe", "/app")],
  ["python", "/app/game.py"],
);
const CALLBACKS_IMAGE = imageOf(
  "callbacks",
  [PYTHON, copy("examples/sidecar", "/app")],
  ["python", "/app/service.py"],
);

/** Expects that `status` and `doctor` work in a pod without flags, and that the members have their pods' names. */
async function expectCommandsToWork(namespace: Namespace): Promise<void> {
  const status = await namespace.hedgerow("status");
  const pods = await namespace.pods();
  expect(pods).toHaveLength(3);
  for (const { ip, name } of pods) expect(status).toMatch(new RegExp(`^${ip}:8080 +${name} `, "m"));
  const checks = await namespace.hedgerow("doctor");
  console.log(status + checks);
  expect(checks).toContain("3 nodes answer");
}

describeInPods("commands and examples", (scenario) => {
  scenario(
    "after the deploy guide, the commands, the demo endpoints and the first example work, and PostgreSQL logs no error",
    async (namespace, database) => {
      await deployNodes(namespace);
      await expectCommandsToWork(namespace);

      const responses = await whileForwarded(
        namespace,
        `curl localhost:9090/put -d "samplekey some value"
      curl localhost:9090/get -d "samplekey"
      curl localhost:9090/send -d "hello-world"
      curl localhost:9090/broadcast -d "hello-all"`,
      );
      console.log(responses);
      expect(responses).toContain("key=samplekey, value=some value");
      expect(responses).toContain("[{Key:samplekey Value:some value Timestamp:");
      expect(responses).toContain("received the message [hello-world]");
      expect(responses.match(/received the broadcast message \[hello-all\]/g)).toHaveLength(3);

      expect(await runClient(namespace, "orders", ORDERS_IMAGE, ["node", "/orders.mjs"])).toBe(
        "42\n",
      );

      const log = await database.log();
      expect(log).toContain("ready to accept connections");
      expect(log.match(/.* (ERROR|FATAL): .*/g)).toBeNull();
    },
  );

  scenario(
    "attached and unchanged, the example of documents serves an edit from each pod",
    async (namespace) => {
      await deployAttached(namespace, DOCUMENTS_IMAGE);
      await expectCommandsToWork(namespace);
      await namespace.shell(
        `curl -fsS -X PATCH ${SERVICE}/documents/notes -d '{"title": "Plans"}'`,
      );
      for (const { ip } of await namespace.pods())
        expect(await namespace.shell(`curl -fsS ${ip}:3000/documents/notes`)).toContain(
          '"title": "Plans"',
        );
    },
  );

  scenario(
    "attached and unchanged, the example of a game takes a move, and each pod knows it",
    async (namespace) => {
      await deployAttached(namespace, GAME_IMAGE, "--state-prefix games/");
      await namespace.shell(`curl -fsS ${SERVICE}/games/first -d "X 4"`);
      for (const { ip } of await namespace.pods())
        expect(await namespace.shell(`curl -sS ${ip}:3000/games/first -d "O 4"`)).toBe(
          "That square is taken.",
        );
    },
  );

  scenario(
    "beside a sidecar and unchanged, the example of callbacks replies to a message",
    async (namespace) => {
      await namespace.cluster.load(CALLBACKS_IMAGE);
      await namespace.shell(
        blockWith("docs/guide/sidecar.md", "--mode sidecar", {
          "my-service:1": CALLBACKS_IMAGE.name,
        }),
      );
      await namespace.untilRolledOut();
      await poll("the services listen", () => namespace.podsThatLogged(/^listening on/).size === 3);
      expect(await namespace.hedgerow("send", "hello")).toContain("send by python at ");
    },
  );
});
