import { holdCommand } from "./hold-command.ts";

export default holdCommand(
  true,
  (store) =>
    `nodes that start on ${store} now hold alarms, activities, queued calls and cron jobs: restart any node that already runs there`,
);
