// The service's other systems. The model and its tool are fakes that need no network.
import { setTimeout } from "node:timers/promises";
import pg from "pg";

const database = new pg.Pool({ connectionString: process.env.DATABASE_URL });
database.on("error", console.error); // an idle connection has ended

export const backend = {
  /** Yields the words of a reply, until it ends or the signal aborts. At last it may ask for a tool. */
  async *complete(prompt, signal) {
    for (const word of `You said: ${prompt}`.split(" ")) {
      await setTimeout(100);
      if (signal.aborted) return;
      yield { word: `${word} ` };
    }
    if (prompt.startsWith("refund")) yield { tool: prompt };
  },

  async callTool(tool, idempotencyKey) {
    return `done: ${tool}, with receipt ${idempotencyKey}`;
  },

  async saveMessage(id, chat, { position, role, text }) {
    const insert = "INSERT INTO messages VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING";
    await database.query(insert, [id, chat, position, role, text]);
  },
};
