// What commands say of a silent node, against a server with given responses.
import { expect, test } from "bun:test";
import { createConnectRouter, type ServiceImpl } from "@connectrpc/connect";
import { createFetchHandler } from "@connectrpc/connect/protocol";
import { ActorService, HedgerowService } from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { atEnd } from "../../kit/at-end.ts";
import { cli } from "../../kit/cli/cli-kit.ts";

type Methods = Partial<ServiceImpl<typeof HedgerowService> & ServiceImpl<typeof ActorService>>;

function serveMethods(methods: Methods): string {
  const { handlers } = createConnectRouter()
    .service(HedgerowService, methods)
    .service(ActorService, methods);
  const routes = Object.fromEntries(
    handlers.map((handler) => [handler.requestPath, createFetchHandler(handler)]),
  );
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, idleTimeout: 0, routes });
  atEnd(() => server.stop(true));
  return server.url.origin;
}

/** The status of a node that reaches neither the leader `b:1` nor its workers. */
async function statusWhileSilent(silent: string): Promise<string> {
  const server = serveMethods({
    status: () => ({
      node: "a:1",
      problem: "not joined yet: the leader is b:1",
      workers: { cutLinks: [{ owner: "a:1", home: "b:1" }] },
    }),
    listRunningSteps: () => ({
      count: 11,
      problems: [{ kind: "silent_node", node: silent, problem: "it is silent", fix: "resume it" }],
    }),
  });
  return (await cli(["status", "--server", server])).stdout;
}

test("status leaves out only the warnings that a silent node explains", async () => {
  const explained = await statusWhileSilent("b:1");
  expect(explained).not.toMatch(/firewalls|not joined yet/);
  expect(explained).toMatch(/^not ready +it waits for the silent node b:1$/m);
  expect(await statusWhileSilent("b:11")).toMatch(/not joined yet.*firewalls/s);
});

test("status says that its count of steps includes the waiting ones", async () => {
  expect(await statusWhileSilent("b:1")).toMatch(/^steps +11 running or waiting$/m);
});

test("a command at a silent node ends with the fix for that node", async () => {
  const hang = () => new Promise<never>(() => {});
  const server = serveMethods({ status: hang, getActor: hang, listRunningSteps: hang });
  const run = (...argv: string[]) => cli([...argv, "--server", server, "--timeout", "6s"]);
  for (const { stderr } of await Promise.all([run("status"), run("actor", "show", "a/1")])) {
    const last = stderr.trimEnd().split("\n").at(-1);
    expect(last).toMatch(/not done within 6000 ms, since the node at .* is silent: .*"kill -9"/);
    expect(last).not.toContain("--timeout");
  }
}, 60_000);
