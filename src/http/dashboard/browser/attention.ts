import { byId, type Child, element, keyed, show, showText, withAddresses } from "./dom.ts";
import { link, type ViewName } from "./route.ts";

const MAX_PER_VIEW = 4;

/** A lock, semaphore, schedule or failure of messages that needs an operator's attention. */
export interface Concern {
  readonly name: string;
  /** Tells concerns with one name apart. Default: the name. */
  readonly id?: string;
  /** Selects the thing in its view. Absent: the thing has no view. */
  readonly selection?: Readonly<Record<string, string>>;
  /** Whether an operator has chosen this state. The navigation does not count it. Default false. */
  readonly isIntended?: boolean;
  readonly state: Child;
  readonly text: string;
}

/** The last concerns of each view, by their source. */
const reported: Partial<Record<ViewName, Record<string, readonly Concern[]>>> = {};

/** Lists a view's concerns on the first page, and counts them in the navigation. Those of other sources stay. */
export function showConcerns(view: ViewName, given: readonly Concern[], source = ""): void {
  const bySource = { ...reported[view], [source]: given };
  reported[view] = bySource;
  const concerns = Object.values(bySource).flat();
  const count = concerns.filter(({ isIntended }) => !isIntended).length;
  showText(`${view}-count`, count === 0 ? "" : `${count}`);
  // The first page is the only view of the cluster's own concerns.
  const listed = view === "cluster" ? concerns : concerns.slice(0, MAX_PER_VIEW);
  const items = listed.map((concern) => concernItem(view, concern));
  const rest = concerns.length - items.length;
  const things = view === "actors" ? "about actors" : view;
  const more = link(view, {}, `${rest} more ${things}`);
  show(`${view}-concerns`, ...items, rest === 0 ? null : element("li", {}, more));
  byId("attention").hidden = byId("attention").querySelector("li") === null;
}

function concernItem(view: ViewName, concern: Concern): HTMLLIElement {
  const { name, id = name, selection, state, text } = concern;
  const title = selection ? link(view, selection, name) : element("strong", {}, name);
  return keyed(id, element("li", {}, title, state, withAddresses(text)));
}
