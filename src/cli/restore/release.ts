import { holdCommand } from "./hold-command.ts";

export default holdCommand(false, (store, isChanged) =>
  isChanged
    ? `released the alarms, activities, queued calls and cron jobs of ${store}: running nodes start them within seconds`
    : `nothing was released, since no work of ${store} is held`,
);
