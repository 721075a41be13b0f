// The counter of `bench actors` as a Durable Object. A request's path names the counter. workerd holds back each reply until
// its writes are synced.
import { DurableObject } from "cloudflare:workers";

export class Counter extends DurableObject {
  /** @param {string | null} id A retry with the same id gets the first reply. */
  add(id) {
    const { kv } = this.ctx.storage;
    const recorded = id === null ? undefined : kv.get(`calls/${id}`);
    if (recorded !== undefined) return recorded;
    const count = (kv.get("count") ?? 0) + 1;
    kv.put("count", count);
    if (id !== null) kv.put(`calls/${id}`, count);
    return count;
  }
}

export default {
  /**
   * @param {Request} request
   * @param {{ COUNTERS: { getByName(name: string): { add(id: string | null): Promise<number> } } }} env
   */
  async fetch(request, env) {
    const counter = env.COUNTERS.getByName(new URL(request.url).pathname);
    return Response.json(await counter.add(request.headers.get("idempotency-key")));
  },
};
