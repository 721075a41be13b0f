import { expect, test } from "bun:test";
import { freePort } from "../../../kit/ports.ts";
import { until } from "../../../kit/wait.ts";
import { attachingNode, SHARDS, WITH_SHARDS } from "./nodes.ts";
import { apiAt, LEADER, OWNER, outcomeOf, RawProcess } from "./raw-process.ts";

test.each(["http", "grpc"])(
  "a stopping node serves its process over %s until that has let go, and sends other clients away",
  async (protocol) => {
    const grpc = `127.0.0.1:${freePort()}`;
    const node = await attachingNode([...WITH_SHARDS, "--grpc-addr", grpc, "--lease", "20s"]);
    const url = protocol === "http" ? node.url : `grpc://${grpc}`;
    const process = await RawProcess.attach(url, { ...OWNER, ...LEADER });
    await process.untilShards(SHARDS);
    await until(() => process.held?.leaderToken);
    process.inUse = process.held;
    const other = apiAt(url);
    const members = other.watchMembers({})[Symbol.asyncIterator]();
    await members.next();
    const othersStream = outcomeOf(Array.fromAsync({ [Symbol.asyncIterator]: () => members }));

    node.process.child.kill("SIGTERM");
    expect(await othersStream).toStartWith("stopped");
    await process.untilShards(0);
    expect(await outcomeOf(other.put({ key: "k", value: "other" }))).toStartWith("unavailable");
    expect(await outcomeOf(other.attach({}))).toStartWith("unavailable");
    const newConnection = apiAt(url, { "hedgerow-attachment": process.attachment });
    await newConnection.put({ key: "k", value: "last" });
    const batch = await Array.fromAsync(newConnection.batchReads({ calls: [{ method: "List" }] }));
    expect(batch).toHaveLength(1);
    const { length } = process.responses;
    await until("the stream stays open", () => process.responses.length > length);

    process.inUse = undefined;
    expect(await node.process.ended()).toBe(0);
    expect(await process.streamEnd).toStartWith("stopped");
  },
);
