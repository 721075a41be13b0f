import { expect, test } from "bun:test";
import { actor, method } from "../../../../../src/index.ts";
import { Collector } from "../../../../kit/observe/collector.ts";
import { describeWithPostgres } from "../../../../kit/postgres/rule.ts";
import { until } from "../../../../kit/wait.ts";
import { startNode } from "../../../node/postgres/kit.ts";
import { listsDatabase, range } from "./kit.ts";

describeWithPostgres("queued calls with activities", () => {
  test("a queued call starts 1,000 in the commit that deletes it, and the span of `done` links to its span", async () => {
    const { url, queue, drained, itemsOf } = await listsDatabase();
    const List = actor({
      prefix: "lists/",
      initial: { items: [] as number[] },
      methods: {
        fill: method((_, step) => {
          for (const number of range(1_000)) step.start("add", { number, text: "x".repeat(2_000) });
        }),
      },
      activities: {
        add: {
          maxConcurrent: 1,
          run: (_, { number }: { number: number; text: string }) =>
            Bun.sleep(200).then(() => number),
          done: (list, _, number) => void list.items.push(number),
        },
      },
    });
    using collector = new Collector();
    const { node } = await startNode(url, {
      shards: 7,
      actors: [List],
      otlpEndpoint: collector.url,
    });
    await queue("lists/a", '{"method":"fill","args":[]}');
    await drained();
    const { keys } = await node.keys({ prefix: "__inputs/lists/a#", limit: 1_000 });
    expect(keys.length + ((await itemsOf("lists/a"))?.length ?? 0)).toBeGreaterThanOrEqual(1_000);

    await until("`done` has run", async () => (await itemsOf("lists/a"))?.length);
    await node.stop();
    const spanOf = (name: string) => collector.spans.find((span) => span.name === name);
    const { traceId, spanId } = spanOf("step lists/ fill") ?? {};
    expect(spanOf("activity_end lists/ add")).toMatchObject({ links: [{ traceId, spanId }] });
  });
});
