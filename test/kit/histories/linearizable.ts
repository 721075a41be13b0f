// Checks whether concurrent calls had results that some sequential order of them explains. Uses the search of Wing and
// Gong ("Testing and Verifying Concurrent Objects", 1993) with Lowe's cache of tried states ("Testing for
// Linearizability", 2017). Imports nothing of the code that it checks.

/** A call as its caller saw it. All times are from one clock, in any unit. */
export interface Operation<Call> {
  /** The request, and the response of a completed call. */
  readonly call: Call;
  readonly startedAt: number;
  /** null: the outcome is unknown. The call may have taken effect, or may do so later. */
  readonly endedAt: number | null;
}

/** The sequential specification: the effect of each call on a state, and its valid responses. */
export interface Model<State, Call> {
  readonly initial: State;
  /** The state after the call; null if the call cannot have this response in this state. */
  step(state: State, call: Call, open: boolean): State | null;
  /** A key that is different for different states. */
  key(state: State): string | number;
}

export type Verdict<Call> =
  | { readonly kind: "linearizable" }
  /** `order`: the longest valid order; `stuck`: a call that cannot follow it. */
  | { readonly kind: "violated"; readonly order: readonly Call[]; readonly stuck: Call }
  /** No result within the maximum number of steps. */
  | { readonly kind: "undecided"; readonly steps: number };

interface Event<Call> {
  readonly operation: Operation<Call>;
  readonly index: number;
  /** End of a call that starts here; null for ends and open calls. */
  end: Event<Call> | null;
  readonly isEnd: boolean;
  previous: Event<Call> | null;
  next: Event<Call> | null;
}

/** Searches an order that the model accepts, of all completed calls and any of the open ones. */
export function checkLinearizable<State, Call>(
  model: Model<State, Call>,
  operations: readonly Operation<Call>[],
  maxSteps = 5_000_000,
): Verdict<Call> {
  const head = eventsOf(operations);
  const done = new Uint32Array(Math.ceil(operations.length / 32));
  const tried = new Set<string>();
  const order: { readonly event: Event<Call>; readonly before: State }[] = [];
  let toEnd = operations.filter(({ endedAt }) => endedAt !== null).length;
  let longest: Call[] = [];
  let stuck: Call | null = null;
  let state = model.initial;
  let event = head.next;
  for (let steps = 0; toEnd > 0; steps++) {
    if (steps >= maxSteps) return { kind: "undecided", steps };
    if (event !== null && !event.isEnd) {
      const { operation, index, end } = event;
      const after = model.step(state, operation.call, operation.endedAt === null);
      if (after !== null) {
        flip(done, index);
        const seen = `${model.key(after)} ${done.join()}`;
        if (!tried.has(seen)) {
          tried.add(seen);
          order.push({ event, before: state });
          state = after;
          if (end !== null) toEnd--;
          lift(event);
          event = head.next;
          continue;
        }
        flip(done, index);
      }
      event = event.next;
      continue;
    }
    // This call ends before it found a place, or only open calls remain that fit nowhere.
    if (stuck === null || order.length > longest.length) {
      longest = order.map((placed) => placed.event.operation.call);
      stuck = (event ?? (head.next as Event<Call>)).operation.call;
    }
    const last = order.pop();
    if (last === undefined) return { kind: "violated", order: longest, stuck };
    flip(done, last.event.index);
    state = last.before;
    if (last.event.end !== null) toEnd++;
    unlift(last.event);
    event = last.event.next;
  }
  return { kind: "linearizable" };
}

/** List of starts and ends by time, with a head before them. Starts come before ends at the same time. */
function eventsOf<Call>(operations: readonly Operation<Call>[]): Event<Call> {
  const events = operations.flatMap((operation, index) => {
    const make = (isEnd: boolean): Event<Call> => {
      return { operation, index, end: null, isEnd, previous: null, next: null };
    };
    const start = make(false);
    if (operation.endedAt !== null) start.end = make(true);
    return start.end === null ? [start] : [start, start.end];
  });
  const at = ({ isEnd, operation }: Event<Call>) =>
    isEnd ? (operation.endedAt as number) : operation.startedAt;
  events.sort((a, b) => at(a) - at(b) || Number(a.isEnd) - Number(b.isEnd) || a.index - b.index);
  const head: Event<Call> = {
    operation: { call: undefined as Call, startedAt: 0, endedAt: null },
    index: -1,
    end: null,
    isEnd: false,
    previous: null,
    next: null,
  };
  let last = head;
  for (const event of events) {
    last.next = event;
    event.previous = last;
    last = event;
  }
  return head;
}

/** Removes a call's start and end from the list. */
function lift<Call>(start: Event<Call>): void {
  take(start);
  if (start.end !== null) take(start.end);
}

/** Reinserts them, in the reverse order of their removal. */
function unlift<Call>(start: Event<Call>): void {
  if (start.end !== null) putBack(start.end);
  putBack(start);
}

function take<Call>({ previous, next }: Event<Call>): void {
  if (previous !== null) previous.next = next;
  if (next !== null) next.previous = previous;
}

function putBack<Call>(event: Event<Call>): void {
  if (event.previous !== null) event.previous.next = event;
  if (event.next !== null) event.next.previous = event;
}

function flip(bits: Uint32Array, index: number): void {
  const word = index >>> 5;
  bits[word] = ((bits[word] as number) ^ (1 << (index & 31))) >>> 0;
}
