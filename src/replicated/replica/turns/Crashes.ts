/**
 * Finds the runs that end their process at once, before the log can announce them: by a crash in an addon, or by one huge allocation.
 * Such a message would end each leader in turn, for ever.
 *
 * After a crash or a change of leader, a node notes each run on its disk while that is under way. A note that it finds at its next
 * start may be chance, so it counts only until the same run completes. After two such notes, the node refuses the run.
 *
 * @module
 */
import { ofText } from "../../../model/hash.ts"
import { Overrun, type Runnable } from "../../machine/run/Runnable.ts"

/** A run, as two hashes: of its procedure with its actor or sender, and of its own name. */
export interface Note {
  readonly source: number
  readonly run: number
}

/** Notes that outlive a crash of the process. An orderly stop drops them. */
export interface CrashNotes {
  /** What the last process has left; `undefined` unless it has crashed. */
  readonly found: ReadonlyArray<Note> | undefined
  readonly write: (notes: ReadonlyArray<Note>) => void
}

/** The most notes in one write. */
export const maxNotes = 32

/** A note costs two system calls, so a node takes them only for so long. */
const watchMs = { afterCrash: 600_000, afterTakeover: 10_000 }

/** The defect of a run that is refused. */
class EndsProcess extends Overrun {
  readonly endsProcess = true

  constructor() {
    super(
      "it was not run, because it had ended its node's process twice; look for a huge allocation or a crash in native " +
        "code, and deploy a fix",
      true,
    )
  }
}

const isSame = (a: Note, b: Note): boolean => a.source === b.source && a.run === b.run

export class Crashes {
  /** The runs during which earlier processes have ended. */
  private earlier: ReadonlyArray<Note> = []
  private current: Note | undefined
  private watchesUntilMs: number | undefined
  private readonly notes: CrashNotes | undefined
  private readonly nowMs: () => number

  constructor(notes: CrashNotes | undefined, nowMs: () => number) {
    this.notes = notes
    this.nowMs = nowMs
    if (notes?.found === undefined) return
    this.earlier = notes.found.slice(1 - maxNotes)
    this.watchesUntilMs = this.refused.length > 0 ? Infinity : nowMs() + watchMs.afterCrash
  }

  /** This node leads from now on. One of the waiting runs may have ended the last leader. */
  takeOver(): void {
    if (this.notes === undefined) return
    this.watchesUntilMs = Math.max(this.watchesUntilMs ?? 0, this.nowMs() + watchMs.afterTakeover)
  }

  /** Returns a defect if a run must not begin. All repeats of a run must have the same name. */
  begin<A>(runnable: Runnable, run: A, nameOf: (run: A) => string): Overrun | undefined {
    if (runnable.allowance === "none") return new EndsProcess()
    if (this.watchesUntilMs === undefined || runnable.limitMs === Infinity) return undefined
    if (this.nowMs() > this.watchesUntilMs) this.watchesUntilMs = undefined
    const { actor, allowance, payload, procedure, sender } = runnable
    // The call of a service may come again from another client.
    const owner = payload === undefined ? sender ?? actor : JSON.stringify(payload)
    const note = { source: ofText(`${procedure} ${owner}`), run: ofText(nameOf(run)) }
    const ofSource = this.refused.filter(({ source }) => source === note.source)
    // A burst would cost two crashes for each of its runs.
    if (ofSource.some((other) => isSame(other, note)) || (ofSource.length > 1 && allowance !== "full")) {
      return new EndsProcess()
    }
    this.current = note
    this.notes?.write([...this.earlier, note])
    return undefined
  }

  /** Notes that the process has survived the run under way, if there is one. */
  end(how: "completed" | "stopped"): void {
    const { current } = this
    if (current === undefined) return
    if (how === "completed") this.earlier = this.earlier.filter((note) => !isSame(note, current))
    this.notes?.write(this.earlier)
    this.current = undefined
  }

  private get refused(): ReadonlyArray<Note> {
    return this.earlier.filter((note, at, all) => all.findIndex((other) => isSame(other, note)) < at)
  }
}
