// A chat in the terminal. Type a text, or /stop during a reply. "refund order 7" asks for /yes or /no. Needs main.mjs.
import { createInterface } from "node:readline";
import { connect, jsonOf } from "hedgerow-client";
import { Chat } from "./chat.mjs";

const cluster = connect("http://127.0.0.1:9090");
const chat = cluster.actor(Chat, "acme/1");
const words = await cluster.subscribe(chat.key);

async function printWords() {
  let lastToken = "";
  for await (const { gap, data } of words) {
    const { token, word } = gap ? { token: lastToken, word: "… " } : jsonOf(data);
    process.stdout.write(token === lastToken ? word : `\n> ${word}`);
    lastToken = token;
  }
}

async function printApprovals() {
  for await (const { status, tool } of chat.watch())
    if (status === "awaiting_approval") console.log(`\nRun "${tool}"? Type /yes or /no.`);
}

function send(line) {
  if (line === "/stop") return chat.stop();
  return line === "/yes" || line === "/no" ? chat.decide(line === "/yes") : chat.ask(line);
}

createInterface(process.stdin)
  .on("line", (line) => send(line).catch((error) => console.error(error.message)))
  .on("close", () => process.exit());
await Promise.all([printWords(), printApprovals()]);
