import { expect, test } from "bun:test";
import type { PeerStreamInput } from "../../../../src/rpc/port.ts";
import { pair } from "../../../kit/rpc/nodes.ts";
import { echoStream, KIND } from "../../../kit/rpc/streams.ts";
import { until } from "../../../kit/wait.ts";

test("1,000 streams, each with 1,000 messages both ways", async () => {
  const { clients, address } = pair({ secure: true, streamRoutes: [echoStream] });
  const open = (input: PeerStreamInput) => clients.stream(address, KIND, {}, input);
  const residentMb = () => process.memoryUsage.rss() / 2 ** 20;
  const padding = "x".repeat(80);
  const one = async (id: number) => {
    async function* input() {
      for (let i = 0; i < 1_000; i++) yield `${id}:${i}:${padding}`;
    }
    let count = 0;
    for await (const reply of await open(input())) {
      // Compares without `expect`, since a million of its calls would dominate the measurement.
      if (Buffer.from(reply).toString() !== `${id}:${count++}:${padding}`) throw new Error("mixed");
    }
    expect(count).toBe(1_000);
  };
  Bun.gc(true);
  const before = residentMb();
  let most = before;
  const watching = setInterval(() => {
    most = Math.max(most, residentMb());
  }, 50);
  await Promise.all(Array.from({ length: 1_000 }, (_, id) => one(id)));
  clearInterval(watching);
  console.log("memory grew by", most - before); // ../many-streams.test.ts reads this line
  await until(
    "memory falls back",
    () => {
      Bun.gc(true);
      return residentMb() - before < 100;
    },
    30_000,
  );
}, 120_000);
