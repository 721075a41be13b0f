// Serves the chats. Start any number of these workers, and then talk.mjs. They need `npm install pg`, and this setup:
//   export DATABASE_URL=postgres://postgres@localhost/chat
//   psql "$DATABASE_URL" -f schema.sql
//   hedgerow dev --workers --state-prefix chats/ --state-prefix tenants/
import { attach } from "hedgerow-client";
import { Chat, Tenant } from "./chat.mjs";

await attach("http://127.0.0.1:9090", { actors: [Chat, Tenant], closeOnSignal: true });
