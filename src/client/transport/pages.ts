import type { GetRequest, GetResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";

/**
 * Whether the client must read the versions in pages: they may exceed one message, and the caller did not ask for
 * single pages.
 */
export function needsPages({ limit, pageToken }: GetRequest): boolean {
  return pageToken === undefined && (limit > 1n || limit === -1n);
}

/** Yields the responses to a Get page by page. Each page may come from another node. */
export async function* pagesOf(
  request: GetRequest,
  send: (request: GetRequest) => Promise<GetResponse>,
): AsyncGenerator<GetResponse, void, undefined> {
  for (let pageToken = ""; ;) {
    const page = await send({ ...request, pageToken });
    const { nextPageToken } = page;
    yield page;
    if (!nextPageToken) return;
    pageToken = nextPageToken;
  }
}

/** Returns all versions in one response. */
export async function wholeHistory(
  request: GetRequest,
  send: (request: GetRequest) => Promise<GetResponse>,
): Promise<GetResponse> {
  const pages = pagesOf(request, send);
  const whole = (await pages.next()).value as GetResponse; // there is always a first page
  for await (const { entries } of pages) for (const entry of entries) whole.entries.push(entry);
  delete whole.nextPageToken;
  return whole;
}
