// Moves money in a transaction. Needs the keys accounts/ada and accounts/bob, each with a number.
import { connect, HedgerowError } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090");

/** @type {(from: string, to: string, amount: number) => Promise<void>} */
async function transfer(from, to, amount) {
  const [a, b] = await Promise.all([cluster.getEntry(from), cluster.getEntry(to)]);
  if (!a || !b || Number(a.value) < amount) throw new Error("no such account, or too little money");
  const read = [a, b].map(({ key, version }) => ({ key, version }));
  const debit = { key: from, value: `${Number(a.value) - amount}` };
  const credit = { key: to, value: `${Number(b.value) + amount}` };
  await cluster.transaction({ if: read, put: [debit, credit] }).catch((error) => {
    if (!HedgerowError.is(error, "conflict")) throw error;
    return transfer(from, to, amount); // another pod was quicker: read again
  });
}

await transfer("accounts/ada", "accounts/bob", 10);
