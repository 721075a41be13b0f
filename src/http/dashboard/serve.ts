import * as diffArray from "diff/lib/diff/array.js" with { type: "text" };
import * as diffBase from "diff/lib/diff/base.js" with { type: "text" };
import * as diffYield from "diff/lib/util/yield.js" with { type: "text" };
import { pathOfUrl } from "../../rpc/base-route.ts";
import type { ClientTokens } from "../access/access.ts";
import * as actions from "./browser/actions.ts" with { type: "text" };
import * as activities from "./browser/activities.ts" with { type: "text" };
import * as activityItems from "./browser/activity-items.ts" with { type: "text" };
import * as actorActions from "./browser/actor-actions.ts" with { type: "text" };
import * as actorActivities from "./browser/actor-activities.ts" with { type: "text" };
import * as actor from "./browser/actor.ts" with { type: "text" };
import * as alarmActions from "./browser/alarm-actions.ts" with { type: "text" };
import * as alarmCounts from "./browser/alarm-counts.ts" with { type: "text" };
import * as alarmForm from "./browser/alarm-form.ts" with { type: "text" };
import * as alarms from "./browser/alarms.ts" with { type: "text" };
import * as api from "./browser/api.ts" with { type: "text" };
import * as attention from "./browser/attention.ts" with { type: "text" };
import * as claims from "./browser/claims.ts" with { type: "text" };
import * as cluster from "./browser/cluster.ts" with { type: "text" };
import * as compareLists from "./browser/compare-lists.ts" with { type: "text" };
import * as dev from "./browser/dev.ts" with { type: "text" };
import * as difference from "./browser/difference.ts" with { type: "text" };
import * as dom from "./browser/dom.ts" with { type: "text" };
import * as editedValue from "./browser/edited-value.ts" with { type: "text" };
import * as firstActors from "./browser/first-actors.ts" with { type: "text" };
import * as handlerGaps from "./browser/handler-gaps.ts" with { type: "text" };
import * as inbox from "./browser/inbox.ts" with { type: "text" };
import * as keyActions from "./browser/key-actions.ts" with { type: "text" };
import * as keyDetails from "./browser/key-details.ts" with { type: "text" };
import * as keyLevel from "./browser/key-level.ts" with { type: "text" };
import * as keyTree from "./browser/key-tree.ts" with { type: "text" };
import * as keyOwner from "./browser/key-owner.ts" with { type: "text" };
import * as lateCauses from "./browser/late-causes.ts" with { type: "text" };
import * as main from "./browser/main.ts" with { type: "text" };
import * as messageFailures from "./browser/message-failures.ts" with { type: "text" };
import * as newKey from "./browser/new-key.ts" with { type: "text" };
import * as owners from "./browser/owners.ts" with { type: "text" };
import * as poller from "./browser/poller.ts" with { type: "text" };
import * as processes from "./browser/processes.ts" with { type: "text" };
import * as queuedCalls from "./browser/queued-calls.ts" with { type: "text" };
import * as rates from "./browser/rates.ts" with { type: "text" };
import * as route from "./browser/route.ts" with { type: "text" };
import * as runningSteps from "./browser/running-steps.ts" with { type: "text" };
import * as schedules from "./browser/schedules.ts" with { type: "text" };
import * as stateWarnings from "./browser/state-warnings.ts" with { type: "text" };
import * as time from "./browser/time.ts" with { type: "text" };
import * as values from "./browser/values.ts" with { type: "text" };
import * as workers from "./browser/workers.ts" with { type: "text" };
import { pageAccess } from "./page-access.ts";
import { pageOf } from "./page.ts";
import { STYLE } from "./style.ts";

const HEADERS = {
  // The page loads nothing from other hosts, and no other page may show this page in a frame.
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "x-frame-options": "DENY",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cache-control": "no-cache",
};

const transpiler = new Bun.Transpiler({ loader: "ts", target: "browser" });
const scripts = {
  actions,
  activities,
  "activity-items": activityItems,
  actor,
  "actor-actions": actorActions,
  "actor-activities": actorActivities,
  "alarm-actions": alarmActions,
  "alarm-counts": alarmCounts,
  "alarm-form": alarmForm,
  alarms,
  api,
  attention,
  claims,
  cluster,
  "compare-lists": compareLists,
  dev,
  difference,
  dom,
  "edited-value": editedValue,
  "first-actors": firstActors,
  "handler-gaps": handlerGaps,
  inbox,
  "key-actions": keyActions,
  "key-details": keyDetails,
  "key-level": keyLevel,
  "key-owner": keyOwner,
  "key-tree": keyTree,
  "late-causes": lateCauses,
  main,
  "message-failures": messageFailures,
  "new-key": newKey,
  owners,
  poller,
  processes,
  "queued-calls": queuedCalls,
  rates,
  route,
  "running-steps": runningSteps,
  schedules,
  "state-warnings": stateWarnings,
  time,
  values,
  workers,
};

/** The files of packages that the scripts need, by their specifiers. */
const packageFiles = {
  "diff/lib/diff/array.js": diffArray,
  "diff/lib/diff/base.js": diffBase,
  "diff/lib/util/yield.js": diffYield,
};

/** Files of the page by path. The scripts are imported as text, although the compiler sees them as modules. */
const FILES = new Map([["/dashboard/style.css", STYLE]]);
for (const [name, script] of Object.entries<unknown>(scripts)) {
  // A browser finds a package only by a path.
  const source = textOf(script).replaceAll('from "diff/', 'from "./diff/');
  FILES.set(`/dashboard/${name}.ts`, transpiler.transformSync(source));
}
for (const [path, file] of Object.entries<unknown>(packageFiles))
  FILES.set(`/dashboard/${path}`, transpiler.transformSync(textOf(file)));

function textOf(module: unknown): string {
  return (module as { readonly default: string }).default;
}

/** The page at `/`, one of its files, or its access; null for another path. `isDev`: `hedgerow dev` started the node. */
export function serveDashboard(
  { url, headers }: Request,
  tokens: ClientTokens | null,
  isDev: boolean,
): Response | null {
  const path = pathOfUrl(url);
  if (path === "/dashboard/access") {
    const access = pageAccess(tokens, headers.get("authorization"), isDev);
    return new Response(access, { headers: { ...HEADERS, "cache-control": "no-store" } });
  }
  const text = path === "/" ? pageOf(isDev) : FILES.get(path);
  if (text === undefined) return null;
  const type = path === "/" ? "html" : path.endsWith(".css") ? "css" : "javascript";
  return new Response(text, {
    headers: { ...HEADERS, "content-type": `text/${type}; charset=utf-8` },
  });
}
