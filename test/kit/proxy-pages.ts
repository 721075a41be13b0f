// Responses with status 503 that are no error of a node. test/interop/proxy-failures.test.ts tries the real proxies.

export interface ProxyPage {
  readonly page: string;
  /** The header `server`. */
  readonly server?: string;
  /** The header `x-envoy-attempt-count`. */
  readonly attempts?: string;
}

const ENVOY = "upstream connect error or disconnect/reset before headers.";
const envoy = (reason: string): ProxyPage => ({
  server: "envoy",
  page: `${ENVOY} reset reason: ${reason}`,
});

/** The pages which prove that no node got the request. */
export const NEVER_FORWARDED = {
  "Envoy without a connection": envoy("remote connection failure"),
  "an older Envoy without a connection": envoy(
    "connection failure, transport failure reason: delayed connect error: 111",
  ),
  "Envoy after a connection's timeout": envoy("connection timeout"),
  "Envoy at its limit of requests": envoy("overflow"),
  "Envoy after a refused stream": envoy("remote refused stream reset"),
  "Envoy without a healthy node": { server: "envoy", page: "no healthy upstream" },
  "Envoy after its only attempt": { ...envoy("remote connection failure"), attempts: "1" },
  "Traefik without a healthy node": { page: "no available server\n" },
  "HAProxy without a node": {
    page: "<html><body><h1>503 Service Unavailable</h1>\nNo server is available to handle this request.\n</body></html>\n",
  },
  "Caddy without a healthy node": { server: "Caddy", page: "" },
  "nginx at a limit, or as an ingress without pods": {
    page: "<html>\r\n<head><title>503 Service Temporarily Unavailable</title></head>\r\n<body>\r\n<center><h1>503 Service Temporarily Unavailable</h1></center>\r\n<hr><center>nginx</center>\r\n</body>\r\n</html>\r\n",
  },
} as const satisfies Record<string, ProxyPage>;

/** The pages after which a node may have executed the call. */
export const MAYBE_FORWARDED = {
  "a platform with its own page": { page: "<html><title>Application Error</title></html>" },
  "a platform with the status's name": { page: "Service Unavailable" },
  "an unknown proxy without a page": { page: "" },
  "a gateway that speaks Connect": { page: `{"code":"unavailable","message":"EOF"}` },
  "a platform behind Caddy": { server: "Caddy", page: "Service Unavailable" },
  "Envoy after a node's end": envoy("connection termination"),
  "Envoy after a reset with a misleading detail": envoy(
    "remote reset, transport failure reason: buffer overflow",
  ),
  "Envoy whose retry has found no healthy node": {
    server: "envoy",
    page: "no healthy upstream",
    attempts: "2",
  },
  "Envoy that relays a sidecar's page after its retries": {
    ...envoy("remote connection failure"),
    attempts: "3",
  },
  "Envoy after its own retries": {
    server: "envoy",
    page: `${ENVOY} retried and the latest reset reason: remote connection failure`,
  },
} as const satisfies Record<string, ProxyPage>;
