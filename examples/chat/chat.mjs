// A chat with a language model. Each slow call is an activity, so the chat responds while a reply runs.
import { actor, Integer, method, Rejected } from "hedgerow-client";
import { backend } from "./backend.mjs";

const APPROVAL_MS = 3_600_000;

export const Tenant = actor({
  prefix: "tenants/",
  initial: { words: 0 },
  methods: { charge: method([Integer], (tenant, _step, words) => (tenant.words += words)) },
});

/** Activities have no order, so each message stores its position. */
function addMessage(chat, step, role, text) {
  step.start("save", { position: ++chat.messages, role, text });
}

function startReply(chat, step, role, prompt) {
  addMessage(chat, step, role, prompt);
  chat.status = "replying";
  chat.reply = step.start("reply", prompt);
}

/** An id has the form TENANT/NAME. */
export const Chat = actor({
  prefix: "chats/",
  initial: { status: "idle", messages: 0, reply: "", tool: "" },
  methods: {
    ask: method([String], (chat, step, text) => {
      if (chat.status !== "idle") throw new Rejected("busy", `the chat is ${chat.status}`);
      startReply(chat, step, "user", text);
    }),
    stop: method((chat, step) => step.cancel(chat.reply)),
    decide: method([Boolean], (chat, step, isApproved) => {
      if (chat.status !== "awaiting_approval") throw new Rejected("no_tool");
      step.cancelAlarm("deny");
      chat.status = isApproved ? "calling_tool" : "idle";
      if (isApproved) step.start("tool", chat.tool);
    }),
  },
  alarms: {
    deny(chat) {
      chat.status = "idle";
    },
  },
  activities: {
    reply: {
      input: String,
      attempts: 3,
      // After `stop` it returns the words so far, so they are saved and charged.
      async run({ key, fence, signal, node }, prompt) {
        const reply = { text: "", words: 0, tool: "" };
        for await (const { word, tool } of backend.complete(prompt, signal)) {
          if (tool) return { ...reply, tool };
          reply.text += word;
          reply.words++;
          // Each attempt has its own token, which tells readers that the reply begins again.
          await node.publish(key, JSON.stringify({ token: fence.token, word }));
        }
        return reply;
      },
      done(chat, step, { text, words, tool }) {
        addMessage(chat, step, "assistant", text.trim());
        step.start("charge", words);
        chat.tool = tool;
        chat.status = tool ? "awaiting_approval" : "idle"; // the wait holds no worker
        if (tool) step.setAlarm(APPROVAL_MS, "deny");
      },
      failed(chat, step, { reason, message }) {
        if (reason !== "canceled") addMessage(chat, step, "error", message);
        chat.status = "idle";
      },
    },
    // These three are retried until they succeed. The id is the same in each attempt, so each takes effect once.
    tool: {
      input: String,
      run: ({ id }, tool) => backend.callTool(tool, id),
      done: (chat, step, output) => startReply(chat, step, "tool", output),
    },
    save: { run: ({ id, key }, message) => backend.saveMessage(id, key, message) },
    charge: {
      input: Integer,
      run: ({ id, key, node }, words) =>
        node.actor(Tenant, key.split("/")[1]).with({ id, idTtl: "30d" }).charge(words),
    },
  },
});
