import { expect, test } from "bun:test";
import { Liveness, PeerState, toWire } from "../../../src/members/member.ts";
import { Observers } from "../../../src/members/observers.ts";
import { memberMetrics } from "../../../src/node/metrics/metrics.ts";
import { prometheusText } from "../../../src/observe/prometheus.ts";
import { parseExposition, sampleOf } from "../../kit/observe/exposition.ts";
import { failureOf } from "../../kit/wait.ts";
import type { SwarmNode } from "../../simulation/swarm/swarm.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { memberAt, ping, runningSwarm } from "./kit.ts";

const clock = new ManualClock();

const PREFIX = "hedgerow_cluster_node_";

/** A node's metrics by name, without the prefix. */
function metricsOf({ gossip }: SwarmNode, observers = new Observers(clock, () => {})) {
  const families = parseExposition(prometheusText(memberMetrics(gossip, observers, "swarm")));
  return (name: string, labels?: string) => sampleOf(families, PREFIX + name, labels);
}

function eventsOf(node: SwarmNode) {
  const metrics = metricsOf(node);
  return (event: string) => metrics("gossip_received_events_total", `{event="${event}"}`);
}

test("members are counted by state, and probes by result", () => {
  const swarm = runningSwarm(1, 5, 5_000);
  const node = swarm.node(0);
  const before = metricsOf(node);
  expect(before("info", '{cluster_name="swarm",node="10.0.0.1:8080",state="participant"}')).toBe(1);
  expect(before("peers", '{state="participant"}')).toBe(5);
  expect(before("gossip_alive_peers")).toBe(5);
  const answered = (metrics: typeof before) =>
    metrics("gossip_probes_total", '{outcome="answered"}') +
    metrics("gossip_probes_total", '{outcome="spared"}');
  expect(answered(before)).toBeGreaterThan(5);
  expect(before("gossip_probes_total", '{outcome="unanswered"}')).toBe(0);
  expect(eventsOf(node)("node_join")).toBe(5);

  swarm.crash(swarm.node(1));
  const all = swarm.living.map((each) => () => metricsOf(each));
  const anyIs = (name: string, value: number) => all.some((metrics) => metrics()(name) >= value);
  expect(swarm.until(5_000, () => anyIs("gossip_suspect_peers", 1))).toBeLessThan(5_000);
  expect(swarm.until(5_000, () => swarm.isWhole())).toBeLessThan(5_000);
  const after = metricsOf(node);
  expect(after("peers", '{state="participant"}')).toBe(4);
  expect(after("gossip_gone_peers")).toBe(1);
  expect(anyIs("gossip_suspicions_total", 1)).toBe(true);
  expect(anyIs("gossip_deaths_total", 1)).toBe(true);
  expect(eventsOf(node)("node_leave")).toBe(1);
});

test("records from others and foreign messages are counted", async () => {
  const swarm = runningSwarm(2, 3);
  const node = swarm.node(0);
  const lamport = metricsOf(node)("lamport_time");
  const from = memberAt(swarm.node(1));
  const suspicion = { ...toWire(memberAt(node)), liveness: Liveness.SUSPECT };
  await ping(node, from, { updates: [suspicion] });
  await failureOf(ping(node, from, { label: "another" }));
  await failureOf(ping(node, from, { updates: [{ name: "x", address: "", incarnation: 1n }] }));
  const metrics = metricsOf(node);
  expect(metrics("gossip_refutations_total")).toBe(1);
  expect(metrics("lamport_time")).toBe(lamport + 1);
  expect(metrics("gossip_health_score")).toBe(1);
  expect(metrics("gossip_pending_news")).toBeGreaterThan(0);
  const events = eventsOf(node);
  expect([events("foreign_message"), events("unknown_message")]).toEqual([1, 1]);
});

test("observers and their calls are counted", async () => {
  const swarm = runningSwarm(3, 1);
  const observers = new Observers(clock, () => {});
  const done = Promise.withResolvers<void>();
  const end = observers.observe(() => done.promise, false);
  observers.notify([]);
  await Promise.resolve();
  const during = metricsOf(swarm.node(0), observers);
  expect([during("update_observers"), during("updating")]).toEqual([1, 1]);
  clock.pass(300);
  done.resolve();
  await done.promise;
  await Promise.resolve();
  const after = metricsOf(swarm.node(0), observers);
  expect(after("updating")).toBe(0);
  expect(after("update_duration_seconds", "_count")).toBe(1);
  expect(after("update_duration_seconds", "_sum")).toBeCloseTo(0.3);
  end();
  expect(metricsOf(swarm.node(0), observers)("update_observers")).toBe(0);
});

test("states are distinguished", () => {
  const swarm = runningSwarm(4, 3);
  swarm.node(1).gossip.changeState(PeerState.TERMINATING);
  swarm.pass(1_000);
  const metrics = metricsOf(swarm.node(0));
  expect(metrics("peers", '{state="participant"}')).toBe(2);
  expect(metrics("peers", '{state="terminating"}')).toBe(1);
  expect(metrics("peers", '{state="viewer"}')).toBe(0);
  expect(eventsOf(swarm.node(0))("node_update")).toBe(1);
});
