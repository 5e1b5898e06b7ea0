/**
 * Functions of the system's C library that neither Deno nor Node offers: process groups, the terminal's foreground, and
 * a clock that counts while the machine sleeps.
 *
 * @module
 */
import { closeSync, openSync } from "node:fs"
import process from "node:process"
import { DataType, define, open } from "ffi-rs"

/** Constants that differ between systems. */
const { blocking, clock } = process.platform === "darwin" ? { clock: 6, blocking: 1 } : { clock: 7, blocking: 0 }

const library = "libc"

const load = () => {
  // The library is already loaded in this process.
  open({ library, path: "" })
  const { I32, I64, U8Array } = DataType
  return define({
    clock_gettime: { library, retType: I32, paramsType: [I32, U8Array] },
    getpgrp: { library, retType: I32, paramsType: [] },
    pthread_sigmask: { library, retType: I32, paramsType: [I32, U8Array, I64] },
    setpgid: { library, retType: I32, paramsType: [I32, I32] },
    tcgetpgrp: { library, retType: I32, paramsType: [I32] },
    tcsetpgrp: { library, retType: I32, paramsType: [I32, I32] },
  })
}

const { clock_gettime, getpgrp, pthread_sigmask, setpgid, tcgetpgrp, tcsetpgrp } = load()

export const ownGroup = (): number => getpgrp([])

/** Moves this process to a group, or to a new one of its own. */
export const joinGroup = (group: number): void => void setpgid([0, group])

/** The terminal that controls this process. */
export interface Terminal {
  /** The process group that can read from the terminal. */
  readonly foreground: () => number
  /** Gives the terminal to a process group. Returns false if that fails. */
  readonly give: (group: number) => boolean
}

/** Opens the terminal that controls this process; `undefined` if there is none. */
export const openTerminal = (): Terminal | undefined => {
  try {
    const terminal = openSync("/dev/tty", "r+")
    process.once("exit", () => closeSync(terminal))
    return { foreground: () => tcgetpgrp([terminal]), give: (group) => tcsetpgrp([terminal, group]) === 0 }
  } catch {
    return undefined
  }
}

/** Blocks a signal in this thread. Listeners still receive it. */
export const block = (signal: number): void => {
  const set = new Uint8Array(128)
  set[(signal - 1) >> 3] = 1 << ((signal - 1) & 7)
  pthread_sigmask([blocking, set, 0])
}

/**
 * Milliseconds since the machine started. Unlike `performance.now()`, it counts the time that the machine was asleep.
 */
export const uptimeMs = (): number => {
  const time = new BigInt64Array(2)
  clock_gettime([clock, new Uint8Array(time.buffer)])
  const [seconds = 0n, nanoseconds = 0n] = time
  return Number(seconds) * 1000 + Number(nanoseconds) / 1_000_000
}
