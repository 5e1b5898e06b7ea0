import { Effect } from "effect"
import { bank, Plan, Team, withNodeCount } from "./src/testing/campaign/mod.ts"
import { planted } from "./test/replicated/transactions/mutants.ts"
const one = (b?: any) => Effect.runSync(withNodeCount(bank(b), 1))
const seeds = []
for (let seed = 0; seed < 0; seed++) {
  const { setup, schedule } = Effect.runSync(Plan.plan(one(), seed, { durationMs: 20000 })), m = setup.mix as any
  if (m.clients == 5 && m.thinkMs == 300 && m.troubleEveryMs == 3000 && !m.paris.changeEveryMs && !m.tokyo.changeEveryMs) { seeds.push(seed); console.log(seed, m.pauseMs, m.timeoutMs, m.frailty, m.latencyMs, m.paris.compactAfterLength, m.tokyo.compactAfterLength, schedule.strikes.length) }
}
for (const name of Deno.args) for (const seed of name == "overtaken" ? [229,344,449,1135,1461,403] : [98,193,344]) {
  const t = process.cpuUsage()
  const v = await Effect.runPromise(Team.alone([one((planted as any)[name])]).live({ subject: "bank", seed, durationMs: 20000 }))
  const u = process.cpuUsage(t)
  console.log(name, seed, `cpu ${Math.round((u.user + u.system)/1000)}`, v.violations.length, v.violations.slice(0,1).map((x) => `${Math.round(x.atMs)} ${x.what.slice(0, 130).replace(/\n/g," ")}`).join())
}
