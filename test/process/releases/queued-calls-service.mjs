// The service of queued-calls.test.ts. Until it is repaired, it rejects a payment of 1, fails one of 2, and lacks `refund`.
import { actor, attach, Integer, method, Rejected } from "hedgerow/client";

const [, , url, condition] = process.argv;
const isRepaired = condition === "repaired";

const pay = method([Integer], ({ paid }, _step, cents) => {
  if (!isRepaired && cents === 1) throw new Rejected("too_low", "pay more");
  if (!isRepaired && cents === 2) throw new Error("the bank is down");
  paid.push(cents);
});
const refund = method([Integer], ({ paid }, _step, cents) => void paid.push(-cents));
const Account = actor({
  prefix: "subs/",
  initial: { paid: [] },
  methods: isRepaired ? { pay, refund } : { pay },
});

await attach(url, { actors: [Account], closeOnSignal: true });
