/** What happens on a day, in words, and the first thing that goes wrong. */
import { type Clock, Deferred, Effect } from "effect"

export class Story {
  readonly lines: Array<string> = []
  /** The commands that the day has run, and the cures that it has followed. */
  readonly situations = new Set<string>()
  readonly violation: Deferred.Deferred<string> = Deferred.makeUnsafe()
  private elapsedMs = (): number => 0

  begin(clock: Clock.Clock): void {
    const startMs = clock.currentTimeMillisUnsafe()
    this.elapsedMs = () => clock.currentTimeMillisUnsafe() - startMs
  }

  tell(line: string): void {
    this.lines.push(`${(this.elapsedMs() / 1000).toFixed(1).padStart(6)} s  ${line}`)
  }

  reached(situation: string, details = ""): void {
    this.situations.add(situation)
    this.tell(details === "" ? situation : `${situation}: ${details}`)
  }

  /** Ends the day. */
  violated(what: string): Effect.Effect<never> {
    return Effect.andThen(Deferred.succeed(this.violation, what), Effect.never)
  }
}
