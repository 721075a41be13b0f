import { readFile } from "node:fs/promises";
import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import type { SpanExporter } from "@opentelemetry/sdk-trace";
import { messageOf, usageError } from "../errors.ts";
import { decodeText } from "../runtime/decode-text.ts";
import { isLoopbackUrl } from "../runtime/hosts.ts";
import { environmentVariable } from "../runtime/system.ts";
import type { Logger } from "./logger.ts";
import { exporterVariable, type Protocol, readPairs, readProtocol } from "./otel-variables.ts";

export interface OtlpOptions {
  /** Base URL of a collector for OTLP over HTTP; null: the collector in OpenTelemetry's variables. */
  readonly otlpEndpoint: string | null;
  /** Maximum milliseconds of an export with its retries. Default: OTEL_EXPORTER_OTLP_TIMEOUT. */
  readonly exportTimeoutMs?: number;
  readonly logger: Logger;
}

const PROXY_VARIABLES = ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"].flatMap((name) => [
  name,
  name.toLowerCase(),
]);

/**
 * Opens OpenTelemetry's exporter for the configured protocol. The exporters retry, and read the variables for
 * time-out and compression. Throws for an invalid URL, an unreadable certificate and a missing package.
 */
export async function openOtlpExporter(
  { otlpEndpoint, exportTimeoutMs, logger }: OtlpOptions,
  opened: AsyncDisposableStack,
): Promise<SpanExporter> {
  const protocol = readProtocol(logger);
  const timeout = exportTimeoutMs === undefined ? {} : { timeoutMillis: exportTimeoutMs };
  // With `otlpEndpoint`, the variables may describe another collector.
  if (protocol === "grpc" && otlpEndpoint === null) return new (await loadGrpcExporter())(timeout);
  const url = tracesUrl(otlpEndpoint);
  const agent = await createAgent(url);
  opened.defer(() => agent.destroy());
  const headers = {
    ...readPairs("OTEL_EXPORTER_OTLP_HEADERS"),
    ...readPairs("OTEL_EXPORTER_OTLP_TRACES_HEADERS"),
  };
  return new (await loadHttpExporter(protocol))({
    ...timeout,
    url: url.href,
    httpAgentOptions: () => agent,
    // Called for each attempt. The exporter has no other way to cancel its retries, which keep a process alive.
    headers: async () => {
      if (opened.disposed) throw new Error("the node has stopped");
      return headers;
    },
  });
}

async function loadGrpcExporter() {
  try {
    return (await import("@opentelemetry/exporter-trace-otlp-grpc")).OTLPTraceExporter;
  } catch (error) {
    const fix = "install the optional dependencies, or use the protocol http/protobuf";
    throw usageError(`cannot load the exporter for gRPC (${messageOf(error)}): ${fix}`);
  }
}

async function loadHttpExporter(protocol: Protocol) {
  const { OTLPTraceExporter } =
    protocol === "http/protobuf"
      ? await import("@opentelemetry/exporter-trace-otlp-proto")
      : await import("@opentelemetry/exporter-trace-otlp-http");
  return OTLPTraceExporter;
}

/** The variable for traces has a whole URL. The option and the variable for all signals have a base URL. */
function tracesUrl(otlpEndpoint: string | null): URL {
  const name = exporterVariable("ENDPOINT");
  const text = otlpEndpoint ?? environmentVariable(name) ?? "";
  const isWhole = otlpEndpoint === null && name.includes("_TRACES_");
  const url = URL.parse(isWhole ? text : `${text.replace(/\/+$/, "")}/v1/traces`);
  if (url?.protocol === "http:" || url?.protocol === "https:") return url;
  throw usageError(`${name} is not an HTTP URL: give one such as http://127.0.0.1:4318`);
}

/** The exporters' own agents ignore the environment's proxy. */
async function createAgent(url: URL): Promise<HttpAgent> {
  const proxies = PROXY_VARIABLES.map((name) => [name, environmentVariable(name) ?? undefined]);
  const options = {
    keepAlive: true,
    ...(!isLoopbackUrl(url) && { proxyEnv: Object.fromEntries(proxies) }),
  };
  if (url.protocol === "http:") return new HttpAgent(options);
  const ca = await readPem("CERTIFICATE");
  return new HttpsAgent({
    ...options,
    ...(ca && { ca, rejectUnauthorized: true }), // whatever NODE_TLS_REJECT_UNAUTHORIZED says
    cert: await readPem("CLIENT_CERTIFICATE"),
    key: await readPem("CLIENT_KEY"),
  });
}

async function readPem(setting: string): Promise<Buffer | undefined> {
  const name = exporterVariable(setting);
  const path = environmentVariable(name);
  if (path === null) return undefined;
  return readFile(path)
    .then((bytes) => Buffer.from(decodeText(bytes)))
    .catch((error: unknown) => {
      throw usageError(`${name}: ${messageOf(error)}: give the path of a PEM file`);
    });
}
