/** For nodes of `hedgerow dev`. browser/dev.ts fills the section. */
const CONTROLS = `
  <section class="wide" aria-label="Break a node">
    <h2>Break a node, and see the cluster heal</h2>
    <ul id="dev-nodes"></ul>
    <ol id="dev-events" aria-label="What happened" aria-live="polite"></ol>
  </section>`;

const chart = (id: string, label: string) => `
    <figure id="${id}">
      <figcaption>${label} <strong id="${id}-now">–</strong></figcaption>
      <svg viewBox="0 0 100 30" preserveAspectRatio="none" aria-hidden="true">
        <polyline points=""/>
      </svg>
    </figure>`;

const table = (id: string, label: string, ...columns: readonly string[]) => `
    <table aria-label="${label}">
      <thead><tr>${columns.map((title) => `<th scope="col">${title}</th>`).join("")}</tr></thead>
      <tbody id="${id}"></tbody>
    </table>`;

const searchField = (id: string, label: string) =>
  `<input id="${id}" type="search" aria-label="${label}" placeholder="${label}" autocomplete="off" autocapitalize="off" spellcheck="false">`;

const CLUSTER = `
  <section id="attention" class="wide" aria-label="Needs attention" hidden>
    <h2>Needs attention</h2>
    <ul id="cluster-concerns"></ul>
    <ul id="schedules-concerns"></ul>
    <ul id="actors-concerns"></ul>
    <ul id="locks-concerns"></ul>
  </section>
  <section id="leadership" aria-label="Leader">
    <div class="title"><h2>Leader</h2><span id="leader-actions"></span></div>
    <p id="leader" class="big" aria-live="polite">…</p>
    <p id="term" class="note"></p>
    <dl class="facts">
      <div id="leading" hidden><dt>Leading process</dt><dd id="leading-process"></dd></div>
      <div>
        <dt>Lease</dt>
        <dd><span id="lease"></span><progress id="lease-bar" aria-label="Lease left" hidden></progress></dd>
      </div>
      <div><dt>Fencing token</dt><dd id="fence"></dd></div>
    </dl>
  </section>
  <section aria-label="Calls of this node">
    <h2>Calls of this node</h2>
    ${chart("rate", "Rate")}
    ${chart("latency", "Mean latency")}
  </section>
  <section aria-label="Members">
    <div class="title"><h2>Members</h2><small id="count"></small></div>
    ${table("members", "Table of members", "Node", "State", "Release", "Up")}
  </section>
  <section aria-label="Events">
    <h2>Events</h2>
    <ol id="events" tabindex="0"><li class="empty">None since this page was opened.</li></ol>
  </section>
  <section id="attached" class="wide" aria-label="Attached processes" hidden>
    <div class="title"><h2>Attached processes</h2><small id="processes-note"></small></div>
    ${table("processes", "Table of attached processes", "Node", "Process", "Active for", "Standby for")}
  </section>
  <section id="workers" class="wide" aria-label="Workers" hidden>
    <h2>Workers</h2>
    ${table("prefix-workers", "Table of workers", "Prefix", "Version", "Workers", "Processes")}
  </section>
  <section id="owners" class="wide" aria-label="Owners" hidden>
    <div class="title"><h2>Owners</h2><small id="owners-note"></small></div>
    <ul id="shards"></ul>
    <div class="look-up">
      ${searchField("owner-key", "Find the owner of a key")}
      <p id="key-owner" role="status"></p>
    </div>
  </section>
  <section id="spill" class="wide" aria-label="Spill stores of this node" hidden>
    <h2>Spill stores of this node</h2>
    ${table("spill-stores", "Table of spill stores", "Name", "Records", "Size", "Lost")}
  </section>`;

const SCHEDULES = `
  <section class="list" aria-label="Schedules">
    <div class="tools">
      ${searchField("schedule-filter", "Find a schedule")}
      <button id="reload-schedules" type="button">Reload</button>
    </div>
    <p id="schedules-error" class="reason bad" role="status"></p>
    <div class="rows">
      <ul id="schedules"></ul>
      <button id="more-schedules" type="button" hidden>More schedules</button>
    </div>
    <p id="schedules-note" class="note"></p>
  </section>
  <p class="placeholder">Choose a schedule to see its runs.</p>
  <section class="details" aria-label="Selected schedule">
    <a class="back" href="#/schedules">All schedules</a>
    <div class="title"><h2 id="schedule-name" tabindex="-1"></h2><span id="schedule-actions"></span></div>
    <div id="schedule-facts"></div>
    <h3>Runs</h3>
    <p id="runs-error" class="reason bad" role="status"></p>
    <ol id="runs"></ol>
  </section>`;

const ACTORS = `
  <p id="alarms-note" class="reason warn wide" role="status"></p>
  <p id="alarms-error" class="reason bad wide" role="status"></p>
  <section id="running" class="wide" aria-label="Running steps" hidden>
    <div class="title"><h2>Running steps</h2><small id="running-note"></small></div>
    ${table("running-steps", "Table of running steps", "Key", "Step", "Stage", "Age", "Process", "Waiting calls")}
  </section>
  <section id="activities" class="wide" aria-label="Activities" hidden></section>
  <section id="inbox" class="wide" aria-label="Queued calls" hidden></section>
  <div id="alarm-prefixes" class="view wide"></div>`;

const KEYS = `
  <section class="list" aria-label="Keys">
    <form id="search" class="tools">
      ${searchField("prefix", "Prefix or key")}
      <button type="submit">Open</button>
      <button id="reload-keys" type="button">Reload</button>
    </form>
    <div class="rows"><ul id="keys"></ul></div>
    <div id="new-key" class="tools"></div>
  </section>
  <p class="placeholder">Choose a key to see its value and versions.</p>
  <section class="details" aria-label="Selected key">
    <a id="all-keys" class="back" href="#/keys">All keys</a>
    <div class="title">
      <h2 id="key" tabindex="-1"></h2><span id="actor-badge" class="badge" hidden>actor</span>
      <span id="key-actions" class="tools"></span>
    </div>
    <p id="key-error" class="reason bad" role="status"></p>
    <div id="state-warnings"></div>
    <div id="key-facts"></div>
    <div id="value"></div>
    <form id="editor" hidden>
      <div id="conflict" role="alert"></div>
      <textarea id="draft" aria-label="New value" rows="12" autocapitalize="off" spellcheck="false"></textarea>
      <div class="tools">
        <button type="submit" class="primary">Review and save</button>
        <button id="format" type="button">Format JSON</button>
        <button id="discard" type="button">Discard</button>
      </div>
    </form>
    <div id="actor-steps"></div>
    <div id="actor-calls"></div>
    <div id="actor-alarms"></div>
    <div id="actor-activities"></div>
    <div id="history">
      <h3>Versions</h3>
      <p id="history-note" class="note"></p>
      <ol id="versions"></ol>
      <button id="more-versions" type="button" hidden>Older versions</button>
    </div>
  </section>`;

const claims = (id: string, title: string) => `
  <section aria-label="${title}">
    <h2>${title}</h2>
    <ul id="${id}" class="claims"></ul>
    <p id="${id}-note" class="note"></p>
  </section>`;

const LOCKS = `
  <div class="wide">
    <div class="tools">${searchField("claim-filter", "Find a lock or semaphore")}</div>
    <p id="claims-note" class="reason warn" role="status"></p>
  </div>
  ${claims("locks", "Locks")}
  ${claims("semaphores", "Semaphores")}`;

const DIALOGS = `
<dialog id="confirm" aria-labelledby="confirm-title">
  <h2 id="confirm-title"></h2>
  <div id="confirm-details"></div>
  <p id="confirm-error" class="reason bad" role="alert"></p>
  <div class="tools">
    <button id="cancel" type="button" autofocus>Cancel</button>
    <button id="proceed" type="button"></button>
  </div>
</dialog>
<dialog id="access" aria-labelledby="access-title">
  <form id="access-form">
    <h2 id="access-title">This node asks for a token</h2>
    <p id="refused" class="reason bad" role="alert" hidden>The node does not know this token.</p>
    <label for="token">A client token: ro to look, rw to act</label>
    <input id="token" type="password" autocomplete="off" pattern="[ -~]+" required>
    <p id="token-effect" class="note" hidden>Another token reloads the page, and drops unsaved edits.</p>
    <div class="tools">
      <button id="keep-token" type="button">Cancel</button>
      <button type="submit" class="primary">Open</button>
    </div>
  </form>
</dialog>`;

const tab = (view: string, title: string, attributes = "") =>
  `<a id="${view}-tab" href="#/${view}" ${attributes}>${title} <span id="${view}-count" class="count"></span></a>`;

/**
 * The dashboard without data. Paths are relative, since a proxy may serve the page below a prefix. `hasControls`: with
 * buttons that break the nodes of `hedgerow dev`.
 */
export const pageOf = (hasControls: boolean) => `<!doctype html>
<html lang="en">
<head>
  <meta charset="utf-8">
  <meta name="viewport" content="width=device-width, initial-scale=1">
  <meta name="color-scheme" content="light dark">
  <title>Hedgerow</title>
  <link rel="icon" href="data:,">
  <link rel="stylesheet" href="dashboard/style.css">
  <script type="module" src="dashboard/main.ts"></script>
  ${hasControls ? '<script type="module" src="dashboard/dev.ts"></script>' : ""}
</head>
<body>
<header>
  <h1>Hedgerow</h1>
  <nav aria-label="Views">
    ${tab("cluster", "Cluster")}${tab("schedules", "Schedules")}${tab("actors", "Actors", "hidden")}${tab("keys", "Keys")}${tab("locks", "Locks")}
  </nav>
  <small class="node"><span id="cluster"></span> seen by <span id="node">…</span></small>
  <small class="access"><span id="permission"></span> <button id="change-token" type="button" hidden>Change token</button></small>
  <span id="live" class="state" role="status">connecting</span>
</header>
<main>
  <p id="problem" class="reason bad" role="alert" hidden></p>
  <div id="cluster-view" class="view" hidden>${hasControls ? CONTROLS : ""}${CLUSTER}</div>
  <div id="schedules-view" class="view split" hidden>${SCHEDULES}</div>
  <div id="actors-view" class="view" hidden>${ACTORS}</div>
  <div id="keys-view" class="view split" hidden>${KEYS}</div>
  <div id="locks-view" class="view" hidden>${LOCKS}</div>
  <p id="notice" role="status"></p>
</main>
${DIALOGS}
</body>
</html>
`;
