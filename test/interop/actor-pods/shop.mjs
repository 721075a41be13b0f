// Version 2 of the shop, which migration.test.ts describes. With TEST_DEFECT it does not rename the field.
import { actor, attach, Integer, method } from "hedgerow/client";

const Shop = actor({
  prefix: "shops/",
  initial: { takings: 0, serial: 0, audits: 0 },
  version: 2,
  migrate: ({ revenue, ...rest }) =>
    process.env.TEST_DEFECT ? rest : { ...rest, takings: revenue },
  methods: {
    sell: method([Integer, Integer], (shop, _step, serial, amount) => {
      if (serial > shop.serial) Object.assign(shop, { serial, takings: shop.takings + amount });
      return shop.takings;
    }),
  },
  onAlarm(shop, step) {
    shop.audits++;
    step.setAlarm(2_000);
  },
});

await attach(process.argv[2], { actors: [Shop], closeOnSignal: true });
console.log("attached");
