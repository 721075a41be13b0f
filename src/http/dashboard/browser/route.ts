import { type Child, element } from "./dom.ts";

// The URL's fragment names the view and its selection, such as `#/keys?key=flags/search`. So each has a link.

export const VIEWS = ["cluster", "schedules", "actors", "keys", "locks"] as const;
export type ViewName = (typeof VIEWS)[number];
type Selection = Readonly<Record<string, string>>;

export function currentView(): ViewName {
  const [path] = location.hash.split("?");
  if (path === "#/alarms") return "actors"; // 0.11.0 opens such bookmarks too
  return VIEWS.find((view) => path === `#/${view}`) ?? "cluster";
}

/** A parameter of the fragment; empty if it is absent. */
export function parameter(name: string): string {
  return new URLSearchParams(location.hash.replace(/^[^?]*/, "")).get(name) ?? "";
}

export function hrefOf(view: ViewName, selection: Selection = {}): string {
  const given = Object.entries(selection).filter(([, value]) => value !== "");
  const query = new URLSearchParams(given).toString().replaceAll("%2F", "/");
  return query === "" ? `#/${view}` : `#/${view}?${query}`;
}

export function link(view: ViewName, selection: Selection, ...children: readonly Child[]) {
  return element("a", { href: hrefOf(view, selection) }, ...children);
}
