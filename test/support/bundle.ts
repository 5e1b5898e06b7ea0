/** Bundles code for a page. */
import { expect } from "vitest"
import { execute } from "../cli/program.ts"

/** Bundles a module and all that it imports, by the command that the manual names. */
export const bundle = async (module: string, output: string): Promise<void> => {
  const bundled = await execute(Deno.execPath(), ["bundle", "--quiet", "--platform", "browser", "-o", output, module])
  expect(bundled).toMatchObject({ code: 0, err: "" })
}
