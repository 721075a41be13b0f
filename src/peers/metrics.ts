import type { DescMethod } from "@bufbuild/protobuf";
import { GossipService } from "../gen/hedgerow/v1/gossip_pb.ts";
import { by, type Family, metrics, outcomes } from "../observe/families.ts";
import type { MethodTraffic, StreamTraffic, Traffic } from "../rpc/traffic.ts";

const { ping, pingIndirect, sync } = GossipService.method;

/** Metrics of messages between nodes. Gossip has ckit's names. Other calls are counted separately. */
export function trafficMetrics(traffic: Traffic): Family[] {
  const calls = traffic.methods.filter(({ parent }) => parent.typeName !== GossipService.typeName);
  return [
    ...gossipMetrics(sumOf(traffic, [ping, pingIndirect]), sumOf(traffic, [sync])),
    ...callMetrics(traffic, calls),
    ...streamMetrics(traffic.streams),
  ];
}

/** Sent or received messages, both requests and replies. */
interface Messages {
  count: number;
  bytes: number;
  failed: number;
}

interface BothDirections {
  readonly tx: Messages;
  readonly rx: Messages;
  inFlight: number;
}

function sumOf(traffic: Traffic, methods: readonly DescMethod[]): BothDirections {
  const tx = { count: 0, bytes: 0, failed: 0 };
  const rx = { count: 0, bytes: 0, failed: 0 };
  const sum = { tx, rx, inFlight: 0 };
  const add = (one: MethodTraffic, requests: Messages, replies: Messages) => {
    requests.count += one.started;
    requests.bytes += one.requestBytes;
    requests.failed += one.failures;
    replies.count += one.ok;
    replies.bytes += one.replyBytes;
    sum.inFlight += one.inFlight;
  };
  for (const method of methods) {
    add(traffic.asked(method), tx, rx);
    add(traffic.served(method), rx, tx);
  }
  return sum;
}

/** ckit sends member lists over streams, and other gossip in packets. Here both are calls. */
function gossipMetrics(packets: BothDirections, streams: BothDirections): Family[] {
  return [
    ...messageMetrics("hedgerow_cluster_transport", "Pings", packets),
    ...messageMetrics("hedgerow_cluster_transport_stream", "Member lists", streams),
    ...metrics`
      gauge hedgerow_cluster_transport_streams ${streams.inFlight} Exchanges of member lists in progress.`,
  ];
}

function messageMetrics(prefix: string, requests: string, { tx, rx }: BothDirections): Family[] {
  const what = `${requests.toLowerCase()} and replies`;
  return metrics`
    counter ${prefix}_rx_packets_total ${rx.count} Received ${what}.
    counter ${prefix}_rx_bytes_total ${rx.bytes} Bytes of received ${what}, without HTTP and TLS.
    counter ${prefix}_rx_packets_failed_total ${rx.failed} ${requests} from other nodes that ended with an error here.
    counter ${prefix}_tx_packets_total ${tx.count} Sent ${what}.
    counter ${prefix}_tx_bytes_total ${tx.bytes} Bytes of sent ${what}, without HTTP and TLS.
    counter ${prefix}_tx_packets_failed_total ${tx.failed} ${requests} from this node that got an error or no reply.`;
}

function callMetrics(traffic: Traffic, methods: readonly DescMethod[]): Family[] {
  const { tx, rx, inFlight } = sumOf(traffic, methods);
  const asked = methods.flatMap((each) => outcomes({ method: each.name }, traffic.asked(each)));
  const served = methods.flatMap((each) => outcomes({ method: each.name }, traffic.served(each)));
  return metrics`
    counter hedgerow_peer_calls_total ${asked} Calls to other nodes, without gossip, by method and result.
    counter hedgerow_peer_calls_served_total ${served} Calls from other nodes, without gossip, by method and result.
    gauge hedgerow_peer_calls_in_flight ${inFlight} Calls to and from other nodes in progress, without gossip.
    counter hedgerow_peer_rx_bytes_total ${rx.bytes}
      Bytes of requests and replies from other nodes, without streams, gossip, HTTP and TLS.
    counter hedgerow_peer_tx_bytes_total ${tx.bytes}
      Bytes of requests and replies to other nodes, without streams, gossip, HTTP and TLS.
    counter hedgerow_peer_strangers_total ${traffic.foreignRequests}
      Requests that were refused because they came from nodes of another cluster.`;
}

function streamMetrics({ opened, taken, open, rx, tx }: StreamTraffic): Family[] {
  return metrics`
    counter hedgerow_peer_streams_total ${by("opener", { self: opened, peer: taken })}
      Streams between this node and others, by the side that opened them.
    gauge hedgerow_peer_streams_open ${open} Open streams to and from other nodes.
    counter hedgerow_peer_stream_messages_total ${by("direction", { rx: rx.messages, tx: tx.messages })}
      Messages of streams, received (rx) and sent (tx).
    counter hedgerow_peer_stream_bytes_total ${by("direction", { rx: rx.bytes, tx: tx.bytes })}
      Bytes of these messages.`;
}
