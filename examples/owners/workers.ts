// A pool of workers: a job's key decides which pod runs it, and two jobs with one key never run at once.
// After `outcome_unknown`, send a job again only if it may run twice.
import { Hedgerow, textOf } from "hedgerow";

const node = await Hedgerow.start({
  shards: 251,
  async onKey(image, { key }) {
    await Bun.sleep(100); // the work
    return `${key} done by ${process.pid}, ${image.length} bytes`;
  },
});

const images = Array.from({ length: 20 }, (_, i) => `image-${i}`);
const done = images.map((image) => node.sendToOwner(image, "pixels", { timeoutMs: 60_000 }));
for (const reply of await Promise.all(done)) console.log(textOf(reply));
