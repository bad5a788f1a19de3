/** The page for `tabring/files`. */

import type { Store } from "tabring";
import { files } from "tabring/files";
import { fileJobs } from "./file-jobs.ts";
import { offer, until } from "./job.ts";
import { TABRING } from "./store.ts";

offer(
  TABRING,
  fileJobs<Store>({
    put: (store, name, content) => files(store, "photos").put(name, content),
    async getAll(store, names) {
      const photos = files(store, "photos");
      await until(photos.live(), (all) => all.length === names.length);
      return Promise.all(names.map(async (name) => (await photos.get(name))!));
    },
  }),
);
