import { expect, test } from "bun:test";
import { Collector, type Span } from "../../kit/observe/collector.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { serve, startProcess } from "../../kit/cli/serve-kit.ts";

test("one trace of a forwarded put shows client, follower, leader and store", async () => {
  using collector = new Collector();
  const folder = await testFolder();
  const leader = await serve(folder, ["--otlp-endpoint", collector.url]);
  const follower = await serve(folder, ["--otlp-endpoint", collector.url]);
  const variables = { OTEL_EXPORTER_OTLP_ENDPOINT: collector.url };
  const argv = ["put", "key", "value", "--server", follower.url];
  const put = startProcess(argv, folder, variables);
  expect([await put.ended(), put.stderr]).toEqual([0, ""]);

  const spansOfPut = () => {
    const client = collector.spans.find(({ name }) => name === "put" || name === "Put");
    return collector.spans.filter(({ traceId }) => traceId === client?.traceId);
  };
  await until("the spans arrive", () => spansOfPut().length >= 4);
  const spans = spansOfPut();
  const chain: Span[] = [];
  for (let parent: string | undefined; ; parent = chain.at(-1)?.spanId) {
    const next = spans.find(({ parentSpanId }) => parentSpanId === parent);
    if (next === undefined) break;
    chain.push(next);
  }
  expect(chain.map(({ name, instance, kind }) => [name, instance, kind])).toEqual([
    ["Put", "cli", 3],
    ["put", follower.peer, 2],
    ["Commit", leader.peer, 2],
    ["store log_append", leader.peer, 3],
  ]);
  expect(spans).toHaveLength(chain.length);
  for (const { startTimeUnixNano, endTimeUnixNano } of chain)
    expect(BigInt(endTimeUnixNano)).toBeGreaterThan(BigInt(startTimeUnixNano));
});

test("a service beside the leader gets its client's trace state and sampling decision", async () => {
  using collector = new Collector();
  const fetchHeaders = ({ headers }: Request) =>
    new Response(`${headers.get("traceparent")} ${headers.get("tracestate")}`);
  await using service = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: fetchHeaders });
  const folder = await testFolder();
  const flags = ["--otlp-endpoint", collector.url, "--on-send", service.url.href];
  const nodes = [await serve(folder, flags), await serve(folder, flags)];
  const traceId = "0af7651916cd43dd8448eb211c80319c";
  for (const { url } of nodes) {
    for (const sampled of ["00", "01"]) {
      const traceparent = `00-${traceId}-b7ad6b7169203331-${sampled}`;
      const headers = { traceparent, tracestate: "a=1,b=2" };
      const response = await fetch(`${url}/send`, { method: "POST", body: "hello", headers });
      expect(await response.text()).toMatch(
        RegExp(`=00-${traceId}-\\w{16}-${sampled} a=1,b=2$`, "m"),
      );
    }
  }
});
