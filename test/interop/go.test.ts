import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../kit/at-end.ts";
import { Cluster, freePlaces } from "../process/processes.ts";
import { programsOf } from "../repo/docs/examples.ts";
import { MODULE, run } from "./go-kit.ts";

const root = join(import.meta.dir, "../..");
const PACKAGE = "Mhedgerow/v1/hedgerow.proto=example.com/app/hedgerowv1";

test("the gRPC program for Go of docs/reference/protocol.md", async () => {
  const places = freePlaces(1, { grpc: true });
  await using cluster = await Cluster.start({ places, flags: ["--lease", "60s"] });
  await cluster.settled(60_000);
  const [node] = cluster.nodes;
  const folder = await temporaryFolder();
  const program =
    programsOf("docs/reference/protocol.md").find(({ name }) => name === "grpc")?.source ?? "";
  await Bun.write(join(folder, "main.go"), program.replace("127.0.0.1:8181", `${node?.grpc}`));
  await Bun.write(join(folder, "go.mod"), MODULE);

  const plugins = ["protoc-gen-go", "protoc-gen-go-grpc"].map((local) => {
    return { local, out: folder, opt: [PACKAGE, "module=example.com/app"] };
  });
  const template = JSON.stringify({ version: "v2", plugins });
  const schema = ["--path", "proto/hedgerow/v1/hedgerow.proto"];
  run(["node_modules/.bin/buf", "generate", "--template", template, ...schema], root);
  run(["go", "mod", "tidy"], folder);
  run(["go", "vet", "."], folder);
  run(["go", "run", "."], folder);

  const got = await node?.call("Get", { key: "greeting" });
  expect(got).toMatchObject({ ok: true, value: { entries: [{ value: "hello from Go" }] } });
}, 600_000);
