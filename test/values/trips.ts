// Takes a value from one service to another, and notes what happens.
import type { Trip } from "./case.ts";
import type { Response, Service } from "./service.ts";

export interface Observation {
  readonly response: Response;
  /** The warnings of both sides. The receiver warns once, so these include its earlier ones of the same case and way. */
  readonly warnings: readonly string[];
  /** The sender's response to a state that the receiver's step has altered, unless it still sees its own value. */
  readonly altered?: Response;
}

/** Stands between the two steps of a state. */
export type Store = (state: string) => string;

export class Traveler {
  /** The warnings of each service, by case and way. */
  readonly #warnings = new Map<Service, Map<string, string[]>>();
  /** Each service's state with a case's value, or the response of the step that refused it. */
  readonly #written = new Map<Service, Map<number, string | Response>>();

  constructor(private readonly store: Store = (state) => state) {}

  async observe(trip: Trip, from: Service, to: Service): Promise<Observation> {
    const { way, number } = trip;
    const { response, changed } =
      way === "argument"
        ? { response: await from.call(way, number, to) }
        : way === "result"
          ? { response: await to.call(way, number, from) }
          : await this.#passState(trip, from, to);
    const [sent, received] = await Promise.all([
      from === to ? [] : from.takeWarnings(),
      to.takeWarnings(),
    ]);
    if ("code" in response) return { response, warnings: [] }; // an owner also logs a failed step
    const byCase = mapOf(this.#warnings, to);
    const group = `${number} ${way.replace("replaced ", "")}`;
    const known = [...(byCase.get(group) ?? []), ...received];
    byCase.set(group, known);
    const altered = changed === undefined ? undefined : await readBack(from, number, changed);
    return { response, warnings: [...sent, ...known], ...(altered && { altered }) };
  }

  /** The sender stores the value. The receiver's step reads it and changes another field, which may change its text. */
  async #passState(
    { way, number }: Trip,
    from: Service,
    to: Service,
  ): Promise<{ response: Response; changed?: string }> {
    const written = mapOf(this.#written, from);
    const state = written.get(number) ?? (await write(from, number));
    written.set(number, state);
    if (typeof state !== "string") return { response: state };
    const key = `read/${crypto.randomUUID()}`;
    await to.cluster.put(key, this.store(state));
    const response = await to.step(key, `check${number}`, way === "replaced state");
    const after = "code" in response ? state : await storedCase(to, key, number);
    return after === state ? { response } : { response, changed: after };
  }
}

/** The sender's response to a state, unless it still sees its own value. It may warn of fields that the receiver has added. */
async function readBack(
  sender: Service,
  number: number,
  state: string,
): Promise<Response | undefined> {
  const key = `written/${crypto.randomUUID()}`;
  await sender.cluster.put(key, state);
  const response = await sender.step(key, `check${number}`);
  await sender.takeWarnings();
  return "verdict" in response && response.verdict === "same" ? undefined : response;
}

function mapOf<Key, Value>(maps: Map<Service, Map<Key, Value>>, service: Service): Map<Key, Value> {
  const map = maps.get(service) ?? new Map<Key, Value>();
  maps.set(service, map);
  return map;
}

async function write(service: Service, number: number): Promise<string | Response> {
  const key = `written/${crypto.randomUUID()}`;
  const response = await service.step(key, `write${number}`);
  return "code" in response ? response : await storedCase(service, key, number);
}

/** A stored state with only the case's field. Its numbers keep their text. */
async function storedCase({ cluster }: Service, key: string, number: number): Promise<string> {
  const keepText = (_: string, value: unknown, context?: { source?: string }) =>
    typeof value === "number" ? (JSON as RawJson).rawJSON(`${context?.source}`) : value;
  const state = JSON.parse(`${(await cluster.getEntry(key))?.value}`, keepText);
  return JSON.stringify({ steps: 0, [`c${number}`]: state[`c${number}`] });
}

type RawJson = JSON & { rawJSON(text: string): unknown };
