/** docs/alerts.yaml, as Prometheus reads it. test/cli checks that nodes have its metrics. */
import { cpSync, writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { execute, temporaryDirectory } from "../cli/program.ts"
import { needs } from "../support/programs.ts"
import { blocksOf } from "./page.ts"

needs("promtool")

/** Runs promtool on a file beside the rules. */
const promtool = (command: string, text: string) => {
  const cwd = temporaryDirectory()
  cpSync("docs/alerts.yaml", `${cwd}/alerts.yaml`)
  writeFileSync(`${cwd}/synod.token`, "sesame")
  writeFileSync(`${cwd}/given.yaml`, text)
  return execute("promtool", [...command.split(" "), "given.yaml"], { cwd })
}

it("Prometheus takes the manual's configuration, with all rules", async () => {
  expect(await promtool("check config", blocksOf("docs/monitoring.md#alerts", "yaml").join("")))
    .toMatchObject({ code: 0, err: "", out: expect.stringMatching(/SUCCESS: [1-9]\d+ rules found/) })
})

const at = (node: string, metric: string, values: string, labels = "") => ({
  series: `${metric}{job="synod",instance="${node}",${labels}}`,
  values,
})

const noDefects = at("a", "synod_service_defects_total", "0x10")
const ahead = at("a", "synod_log_decided", "9000+60000x10")

it.each([
  [[], [noDefects, ahead, at("b", "synod_log_decided", "0+60000x10"), at("a", "synod_leader_known", "1x10")]],
  [["ServiceDefects"], [noDefects, at("a", "synod_service_defects_total", "_x8 1 1 1", 'where="Shop.Buy"')]],
  [["QueueFailures"], [at("a", "synod_queue_failures_total", "_x8 1 1 1", 'queue="mails"')]],
  [["ActorMessagesFaulty"], [at("a", "synod_actor_faulty_messages", "0x8 1 1", 'actor="Room"')]],
  [["ActorMessagesWaiting"], [at("a", "synod_actor_outgoing_messages", "0 0 1x8", 'actor="Room"')]],
  [["ActorMessagesWaiting"], [at("a", "synod_actor_outgoing_messages", "9000-1x10", 'actor="Room"')]],
  [[], [at("a", "synod_actor_outgoing_messages", "4 9 2 7 3 8 1 6 2 9 5", 'actor="Room"')]],
  // After a restore, members refuse each other until all have started.
  [[], [at("a", "synod_network_refused_total", "0x6 4 9 9 9", 'why="WrongMembers"')]],
  [["MembersRefused"], [at("a", "synod_network_refused_total", "0+9x10", 'why="WrongMembers"')]],
  [["PeersRefused"], [at("a", "synod_network_refused_total", "0x8 1 1", 'why="WrongProof"')]],
  // The follower does not reach node b.
  [[], [at("a", "synod_backup_lag_seconds", "1x10"), at("b", "synod_backup_lag_seconds", "0+60x10")]],
  [["BackupLags"], [at("a", "synod_backup_lag_seconds", "0+60x10")]],
  // The follower is dead, and the node has restarted.
  [["BackupLags"], [at("a", "synod_backup_lag_seconds", "1 1 stale")]],
  [["BackupGap"], [at("a", "synod_backup_gaps", "0x8 1 1")]],
  [["NodeBehind"], [ahead, at("b", "synod_log_decided", "7x10")]],
  [["NodeCutOff"], [at("a", "synod_leader_known", "0x10"), at("b", "synod_leader_known", "1x10")]],
  [["NoLeader"], [at("a", "synod_leader_known", "0x10")]],
  [["NoLeader", "NodeDown"], [at("a", "up", "0x10")]],
])("exactly %j fire on their series", async (alerts, input_series) => {
  const firing = {
    expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
    eval_time: "10m",
    exp_samples: alerts.map((name) => ({ labels: `{alertname="Synod${name}"}`, value: 1 })),
  }
  const tests = [{ interval: "1m", input_series, promql_expr_test: [firing] }]
  expect(await promtool("test rules", JSON.stringify({ rule_files: ["alerts.yaml"], tests }))).toMatchObject({
    code: 0,
    err: "",
  })
})
