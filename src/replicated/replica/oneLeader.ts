/**
 * A replica on a log with one leader. This is the one place where it chooses between write sets and commands.
 *
 * A new log holds write sets. One from an older version holds commands until all members know write sets. Even after that, a
 * deposed leader's last commands may arrive, and are ignored.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { rest } from "../../internal/time/rest.ts"
import { CommandMachine } from "../machine/commands/CommandMachine.ts"
import { chooseBy } from "../machine/engines.ts"
import { toPart } from "../machine/log/Chain.ts"
import { withWriteSets } from "../machine/log/ClusterVersion.ts"
import { ServiceClock } from "./clocks.ts"
import { CommandEngine } from "./commands/CommandEngine.ts"
import { Compactor } from "./space/Compactor.ts"
import { inSlices } from "./core.ts"
import { Checkpoints } from "./peers/divergence.ts"
import type { Engine } from "./Engine.ts"
import { assemble, type Base, type EngineParts, Parts, type Wiring } from "./Parts.ts"
import { Installer } from "./writeSets/Installer.ts"

const makeEngine = (parts: EngineParts): Engine => {
  const { compactor, leader, machine, onInstalled, rules } = parts
  const installer = new Installer(parts)
  const commands = new CommandEngine({
    ...parts,
    onInstalled: (writeSet, own) => {
      onInstalled(writeSet, own)
      leader.overtaken()
    },
  })
  // A snapshot follows, so that no node ever runs the commands again.
  const convert = (ended: CommandMachine) =>
    Effect.map(Effect.orDie(inSlices(ended.converting(), rest)), () => compactor.dropAll())
  return {
    propose: () => rules.latest >= withWriteSets && machine.takesWriteSets ? leader.propose() : commands.propose(),
    apply: (command, slot, index) => {
      const part = toPart(command)
      if (part === undefined) return commands.apply(command, slot, index)
      chooseBy(machine, part)
      return installer.install(part, slot, index)
    },
    completion: () => commands.machine?.hasEnded === true ? convert(commands.machine) : undefined,
    forget: () => {
      commands.forget()
      leader.forget()
    },
    refusalOf: (call) => machine.isStored ? undefined : commands.refusalOf(call),
    needsTick: () => commands.needsTick(),
    warnings: () => commands.warnings(),
  }
}

export const withOneLeader = (base: Base): Effect.Effect<Parts, never, Scope.Scope> => {
  const { core, options } = base
  CommandMachine.start(core.machine)
  const wiring: Wiring = {
    clock: new ServiceClock(core.hostClock),
    checkpoints: options.others && new Checkpoints(core.machine),
    compactor: (parts) => new Compactor(parts),
    engine: makeEngine,
  }
  return assemble(base, wiring, (prepared) => new Parts(prepared))
}
