/** The private parts of the libraries in the lock file are as Synod expects. */
import { expect, it } from "vitest"
import { privateParts } from "./privateParts.ts"

it.each(Object.entries(privateParts))("%s", async (_, check) => {
  await expect(Promise.try(check).then(() => "holds")).resolves.toBe("holds")
})
