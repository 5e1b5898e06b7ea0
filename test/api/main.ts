/** `deno task api` rewrites the report, unless that would hide a break. With `--release`, all of it becomes a promise. */
import { parseArgs } from "node:util"
import * as Report from "./report.ts"

const { release } = parseArgs({ args: Deno.args, options: { release: { type: "boolean" } } }).values
const report = await Report.derive()

const refuseBreaks = (earlier: Report.Report | undefined, of: string, otherwise: string) => {
  const breaks = earlier === undefined ? [] : Report.unexcused(Report.breaksBetween(earlier, report))
  if (breaks.length === 0) return
  console.error(`The program breaks ${of}:\n\n${breaks.map((one) => `  ${one}\n`).join("")}`)
  console.error(`Nothing was written. Keep the old form beside the new one. ${otherwise}`)
  Deno.exit(1)
}

refuseBreaks(
  Report.readReleased(),
  "the latest release",
  `If a break is deliberate, add the text in quotes to ${Report.deliberateFile}, and tell users in CHANGELOG.md.`,
)
refuseBreaks(Report.readReport(), "the report in api/", "To take back what was never released, remove api/ first.")
Report.writeReport(report)
if (release) Report.writeReleased(report)
console.log(release ? "Wrote api/, and made it the latest release." : "Wrote api/.")
