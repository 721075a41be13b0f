export const STYLE = `
:root {
  --ground: #f4f6f3; --card: #fff; --ink: #1b2420; --soft: #55635b; --line: #dce2dc; --edge: #b4bfb7;
  --accent: #1d6b45; --on-accent: #fff; --good: #1d6b45; --bad: #b02a1a; --warn: #855400; --busy: #1c5aa6;
  --good-tint: #e6f4eb; --bad-tint: #fdedea; --warn-tint: #fdf3dc; --calm: #62b389;
  --mono: 13px/1.55 ui-monospace, "SF Mono", Menlo, Consolas, monospace;
}
@media (prefers-color-scheme: dark) {
  :root {
    --ground: #0f1411; --card: #18201b; --ink: #e6ece8; --soft: #a3b0a8; --line: #2b3630; --edge: #4a5950;
    --accent: #7fd3a4; --on-accent: #0d1a13; --good: #7fd3a4; --bad: #ff9c88; --warn: #ecc06c; --busy: #8fbdf7;
    --good-tint: #1b3326; --bad-tint: #3a201c; --warn-tint: #352b14; --calm: #45926a;
  }
}

/* Elements */
* { box-sizing: border-box; }
[hidden] { display: none !important; }
body { margin: 0; background: var(--ground); color: var(--ink); font: 14px/1.5 system-ui, sans-serif; font-variant-numeric: tabular-nums; overflow-wrap: anywhere; }
h1, h2, h3, p, dl, dd, figure { margin: 0; }
h1 { font-size: 19px; color: var(--accent); letter-spacing: -0.01em; }
h2 { font-size: 15px; }
h3 { font-size: 14px; }
small { font-size: 13px; }
small, .note, figcaption, th, dt { color: var(--soft); }
ol, ul { list-style: none; margin: 0; padding: 0; }
a { color: var(--accent); text-underline-offset: 3px; }
code, pre, textarea { font: var(--mono); }
pre, textarea { padding: 10px 12px; border-radius: 8px; background: var(--ground); }
pre { margin: 0; white-space: pre-wrap; max-height: 420px; overflow-y: auto; }
input, select, button { font: inherit; color: inherit; min-height: 36px; padding: 6px 12px; border: 1px solid var(--edge); border-radius: 8px; background: var(--card); }
input { min-width: 0; }
::placeholder { color: var(--soft); }
textarea { display: block; width: 100%; margin: 8px 0 12px; border: 1px solid var(--edge); color: inherit; resize: vertical; }
button { cursor: pointer; font-weight: 500; white-space: nowrap; }
button:hover { border-color: var(--soft); }
.primary, #schedule-actions button:last-child { background: var(--accent); border-color: var(--accent); color: var(--on-accent); }
.danger { background: var(--bad); border-color: var(--bad); color: var(--on-accent); }
[aria-disabled="true"], fieldset:disabled :is(input, select, button) { opacity: 50%; cursor: default; }
:focus-visible { outline: 2px solid var(--accent); outline-offset: 2px; }
h2:focus-visible { outline: none; }
table { border-collapse: collapse; width: 100%; }
th, td { text-align: left; padding: 6px 12px 6px 0; }
td { border-top: 1px solid var(--line); }
td:not(:first-child), th { white-space: nowrap; }
#attached :is(td, th) { white-space: normal; overflow-wrap: break-word; }
#attached td:nth-child(2) { overflow-wrap: anywhere; }
#workers td:is(:first-child, :last-child) { white-space: normal; overflow-wrap: anywhere; }
#running td:is(:first-child, :nth-child(2), :nth-child(5)) { white-space: normal; overflow-wrap: anywhere; }
th, dt { font-weight: 400; font-size: 13px; }

/* Frame */
header { display: flex; flex-wrap: wrap; align-items: center; gap: 0 20px; padding: 0 max(20px, 50vw - 680px); background: var(--card); border-bottom: 1px solid var(--line); }
nav { display: flex; margin-right: auto; }
nav a { padding: 15px 14px 13px; border-bottom: 2px solid transparent; color: var(--soft); font-weight: 500; text-decoration: none; white-space: nowrap; outline-offset: -4px !important; }
nav a:hover, nav [aria-current] { color: var(--ink); }
nav [aria-current] { border-color: var(--accent); }
.count:not(:empty) { padding: 1px 7px; border-radius: 10px; background: var(--bad); color: var(--on-accent); font-size: 12px; font-weight: 600; }
#locks-count { background: var(--warn); }
#change-token { min-height: 28px; margin-left: 4px; padding: 2px 8px; }
main { max-width: 1400px; margin: auto; padding: 20px; }
.view { display: grid; grid-template-columns: repeat(2, minmax(0, 1fr)); gap: 16px; }
section { min-width: 0; padding: 16px 20px; background: var(--card); border: 1px solid var(--line); border-radius: 12px; }
section > h2, section > .title { margin-bottom: 8px; }
.wide { grid-column: 1 / -1; }
.title { display: flex; justify-content: space-between; align-items: center; gap: 4px 12px; }
.tools { display: flex; gap: 8px; }
.tools input { flex: 1; }
.split { grid-template-columns: minmax(0, 5fr) minmax(0, 7fr); align-items: start; }
.list { position: sticky; top: 20px; display: flex; flex-direction: column; gap: 8px; max-height: calc(100vh - 94px); padding: 12px; }
.list > .note { padding: 0 10px; font-size: 13px; }
.rows { overflow-y: auto; }
.rows a, .folder { padding: 6px 10px; border-radius: 8px; color: inherit; text-decoration: none; outline-offset: -2px !important; }
.rows a:hover, .folder:hover { background: var(--ground); }
.rows a[aria-current] { background: var(--ground); box-shadow: inset 0 0 0 1px var(--edge); }
.details h2 { font-size: 20px; }
.details h3 { margin: 20px 0 6px; }
.placeholder { padding: 96px 20px; border: 1px dashed var(--edge); border-radius: 12px; color: var(--soft); text-align: center; }
.back, .selected .placeholder, .split:not(.selected) .details { display: none; }
dialog { width: min(560px, 100vw - 24px); max-width: none; padding: 20px; border: 1px solid var(--edge); border-radius: 14px; background: var(--card); color: var(--ink); }
dialog::backdrop { background: rgb(0 0 0 / 55%); }
dialog h2 { margin-bottom: 10px; font-size: 18px; }
dialog label { display: block; margin: 10px 0 4px; color: var(--soft); }
dialog input, dialog select { width: 100%; }
dialog .tools { justify-content: end; margin-top: 18px; }
#notice:not(:empty) { position: fixed; inset: auto 12px 20px; width: fit-content; margin: auto; padding: 10px 16px; border-radius: 10px; background: var(--ink); color: var(--card); pointer-events: none; }

/* States and facts */
.good { --tone: var(--good); }
.bad { --tone: var(--bad); --tint: var(--bad-tint); }
.warn { --tone: var(--warn); --tint: var(--warn-tint); }
.busy { --tone: var(--busy); }
.state::before { content: ""; display: inline-block; width: 8px; height: 8px; margin-right: 6px; border-radius: 50%; background: var(--tone, var(--edge)); }
.state.bad, .state.warn { color: var(--tone); font-weight: 500; }
.badge { padding: 1px 8px; border-radius: 10px; background: var(--good-tint); color: var(--good); font-size: 12px; font-weight: 600; white-space: nowrap; }
.reason { margin: 8px 0; padding: 8px 12px; border-radius: 8px; background: var(--tint, var(--ground)); color: var(--tone, var(--soft)); white-space: pre-wrap; }
.reason:empty { position: absolute; padding: 0; }
.facts { display: flex; flex-wrap: wrap; gap: 8px 32px; margin: 12px 0 16px; }

/* Cluster */
#attention { --edge: var(--warn); border-color: var(--edge); }
#attention:has(.bad) { --edge: var(--bad); }
#attention h2 { color: var(--edge); }
#attention li { display: grid; grid-template-columns: minmax(0, 230px) 150px minmax(0, 1fr); gap: 0 16px; padding: 5px 0; }
#attention :is(a, strong) { color: inherit; font-weight: 600; }
#leadership .facts { margin-bottom: 0; }
.big { font-size: 26px; font-weight: 600; line-height: 1.2; }
.address, .since { display: block; }
.unbroken { display: inline-block; white-space: nowrap; }
#leading { flex-basis: 100%; }
#leading-process { font-weight: 600; }
progress { display: block; width: 160px; height: 6px; margin-top: 4px; appearance: none; border: 0; border-radius: 3px; overflow: hidden; background: var(--line); }
progress::-webkit-progress-bar { background: var(--line); }
progress::-webkit-progress-value { background: var(--calm); }
progress::-moz-progress-bar { background: var(--calm); }
figure + figure { margin-top: 10px; }
figcaption strong { color: var(--ink); float: right; }
figure svg { display: block; width: 100%; height: 44px; border-bottom: 1px solid var(--line); }
polyline { fill: none; stroke: var(--accent); stroke-width: 2; vector-effect: non-scaling-stroke; }
#events { max-height: 180px; overflow-y: auto; }
#events li, #dev-events li { display: flex; gap: 12px; padding: 2px 0; }
#events time, #dev-events time { color: var(--soft); white-space: nowrap; }
#shards li { display: grid; grid-template-columns: 170px minmax(0, 1fr) 90px; gap: 2px 12px; align-items: center; padding: 3px 0; }
#shards svg { width: 100%; height: 20px; border-radius: 3px; background: var(--ground); fill: var(--tone, var(--calm)); }
#shards small { text-align: right; }
.look-up { display: grid; grid-template-columns: minmax(0, 280px) minmax(0, 1fr); gap: 8px 16px; align-items: center; margin-top: 12px; }
#dev-nodes li { display: grid; grid-template-columns: minmax(0, 1fr) 100px auto; gap: 8px 16px; align-items: center; padding: 8px 0; border-top: 1px solid var(--line); }
#dev-nodes [aria-current] { color: inherit; font-weight: 600; text-decoration: none; }
.buttons { display: grid; grid-template-columns: repeat(4, 88px); gap: 8px; }
.buttons button { padding: 6px 0; }
#dev-events:not(:empty) { border-top: 1px solid var(--line); padding-top: 12px; }

/* Schedules */
#schedule-actions { display: flex; flex: none; gap: 8px; }
#schedules a { display: grid; grid-template-columns: minmax(0, 1fr) auto; gap: 2px 12px; align-items: center; padding: 10px 12px; }
#schedules li + li { border-top: 1px solid var(--line); }
#schedules li:has([aria-current]), #schedules li:has([aria-current]) + li { border-color: transparent; }
#schedules .state { font-size: 13px; text-align: right; }
.why { grid-column: 1 / -1; color: var(--bad); overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.strip { display: flex; justify-content: end; align-items: end; gap: 3px; height: 20px; }
.strip i { width: 8px; height: 5px; border-radius: 2px; background: var(--tone, var(--edge)); }
.strip .good { height: 13px; background: var(--calm); }
.strip .bad { height: 20px; }
.strip .warn, .strip .busy { height: 9px; }
#runs li:not(.note) { display: grid; grid-template-columns: 110px auto minmax(0, 1fr); gap: 0 12px; align-items: baseline; padding: 8px 0; border-top: 1px solid var(--line); }
#runs small { text-align: right; }
#runs button { grid-column: 1 / -1; justify-self: start; margin-top: 4px; }
#runs .reason { grid-column: 1 / -1; margin: 6px 0 2px; font: var(--mono); }

/* Alarms */
#actors-view > .reason { margin: 0; }
#actors-view .facts { margin: 0 0 12px; }
#actors-view .title { flex-wrap: wrap; }
.actors { display: flex; flex-wrap: wrap; gap: 4px 16px; overflow-wrap: anywhere; }
.alarms li { padding: 8px 0; border-top: 1px solid var(--line); }
.alarm-error { margin: 6px 0 2px; font: var(--mono); }
#activities > div + div { margin-top: 20px; }
.alarm-name { margin-right: 12px; }

/* Actors */
#actor-badge { margin-right: auto; }
:is(#actor-alarms, #actor-activities, #actor-calls) > .title { margin: 20px 0 6px; }
:is(#actor-alarms, #actor-activities, #actor-calls) h3 { margin: 0; }
:is(#actor-alarms, #actor-activities, #actor-calls) li > .title { flex-wrap: wrap; }
#history-note:not(:empty) { margin-bottom: 8px; }
#confirm-details fieldset { min-width: 0; margin: 0; padding: 0; border: 0; }
#confirm-details fieldset > * + * { margin-top: 10px; }
dialog .alarms { border-bottom: 1px solid var(--line); }
dialog .choice { display: flex; align-items: center; gap: 8px; color: inherit; }
.choice input { width: 18px; min-height: 24px; margin: 0; accent-color: var(--accent); }
dialog .alarm-form .tools { margin: 0 0 6px; }
#confirm-details fieldset > label + input { margin-top: 0; }

/* Keys */
#new-key:empty { display: none; }
#keys ul { margin-left: 14px; padding-left: 4px; border-left: 1px solid var(--line); }
#keys ul ul ul ul ul ul ul { margin: 0; padding: 0; border: 0; }
#keys a { display: flex; justify-content: space-between; align-items: baseline; gap: 12px; padding-left: 28px; }
#keys small { white-space: nowrap; }
#keys .note, #keys .more { padding: 6px 10px 6px 28px; }
.folder { width: 100%; min-height: 33px; border: 0; background: none; font-weight: 600; text-align: left; white-space: normal; }
.folder::before { content: ""; display: inline-block; width: 7px; height: 7px; margin: 0 11px 1px 0; border: solid var(--soft); border-width: 0 2px 2px 0; rotate: -45deg; }
.folder[aria-expanded="true"]::before { rotate: 45deg; translate: 1px -2px; }
#key a { color: var(--soft); font-weight: 400; text-decoration-color: var(--edge); }
.json-name { color: var(--busy); }
.json-text { color: var(--good); }
.difference { padding: 6px 0; }
.difference > * > * { display: block; padding: 0 12px; text-decoration: none; }
.difference > * + * { content-visibility: auto; contain-intrinsic-block-size: auto 200lh; }
.difference mark { border-radius: 3px; background: currentColor; color: inherit; -webkit-text-fill-color: var(--card); }
ins { background: var(--good-tint); color: var(--good); }
del { background: var(--bad-tint); color: var(--bad); }
#versions li { padding: 8px 0 12px; border-top: 1px solid var(--line); }
#versions .title { min-height: 32px; margin-bottom: 6px; }
#versions button, :is(#actor-alarms, #actor-activities, #actor-calls) button, .holder button { min-height: 30px; padding: 2px 10px; font-size: 13px; }

/* Locks */
#locks-view { align-items: start; }
#claim-filter { max-width: 400px; }
.claims li { padding: 10px 0; border-top: 1px solid var(--line); }
.claims .title { flex-wrap: wrap; }
.holder { display: grid; grid-template-columns: minmax(0, 1fr) auto; gap: 0 12px; align-items: center; min-height: 30px; margin: 6px 0; }

@media (max-width: 860px) {
  header { gap: 0 12px; padding: 10px 12px 0; }
  h1 { margin-right: auto; }
  header .node { order: 1; flex-basis: 100%; }
  header .access { order: 1; }
  #change-token { position: absolute; top: 10px; right: 76px; }
  nav { order: 2; flex-basis: 100%; flex-wrap: wrap; justify-content: space-between; }
  nav a { padding: 10px 8px; }
  nav:has(#actors-tab:not([hidden])) a { padding-inline: 2px; }
  main { padding: 12px; }
  section { padding: 14px; }
  input, textarea, select { font-size: 16px; }
  .view { grid-template-columns: minmax(0, 1fr); gap: 12px; }
  .list { position: static; max-height: none; padding: 8px; }
  .placeholder, .selected .list { display: none; }
  .back { display: inline-block; margin-bottom: 8px; }
  .back::before { content: "← " / ""; }
  .details > .title, #editor .tools { flex-wrap: wrap; }
  #attention li, #shards li, #dev-nodes li { grid-template-columns: minmax(0, 1fr) auto; }
  #attention li > :nth-child(3), .buttons { grid-column: 1 / -1; }
  .look-up { grid-template-columns: minmax(0, 1fr); }
  #shards svg { grid-area: 2 / 1 / 3 / 3; }
  .buttons { grid-template-columns: repeat(4, minmax(0, 1fr)); }
  #runs li:not(.note) { grid-template-columns: 100px minmax(0, 1fr); }
  #runs small { grid-column: 2; text-align: left; }
  #versions small { display: block; }
  th, td { font-size: 13px; padding-right: 8px; }
  #members td:last-child { min-width: 44px; padding-right: 0; white-space: normal; overflow-wrap: normal; }
  #attached tr { display: grid; grid-template-columns: minmax(0, 7fr) repeat(2, minmax(0, 4fr)); padding: 6px 0; }
  #attached tbody tr { border-top: 1px solid var(--line); }
  #attached :is(td, th) { padding: 0; border: 0; }
  #attached tr > :nth-child(2) { grid-area: 1 / 1 / 2 / 4; }
  #attached td:nth-child(2) { font-weight: 600; }
  #running tr { display: grid; grid-template-columns: 3fr 2fr; column-gap: 8px; padding: 6px 0; }
  #running tbody tr { border-top: 1px solid var(--line); }
  #running :is(td, th) { padding: 0; border: 0; white-space: normal; }
  #workers :is(td, th):first-child { min-width: 80px; }
}
`;
