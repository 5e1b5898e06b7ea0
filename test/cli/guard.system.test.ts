/** The command of a lock never outlives `synod lock`, and can use the terminal meanwhile. */
import process from "node:process"
import { spawn } from "node:child_process"
import { describe, expect, it } from "vitest"
import { execute, follow, isAlive, run, type Running, running } from "./program.ts"
import { needs } from "../support/programs.ts"

needs("bash", "ps", "script")

const program = new URL("guarded.ts", import.meta.url).pathname

/** Long enough for a busy machine. */
const patientMs = 60_000

/** The process id that a script has printed in a line such as "job 123". */
const pidOf = async (running: Running, name: string) =>
  Number((await running.printed(new RegExp(`^${name} (\\d+)\\r?$`)))[1])

/** Waits until a process is gone. */
const gone = async (pid: number) => {
  while (await isAlive(pid)) await new Promise((resolve) => setTimeout(resolve, 20))
}

/** A script that ignores requests to end, and so does the job that it starts. */
const stubborn = `trap "" TERM INT; sh -c 'echo job $$; while :; do sleep 1; done' & echo self $$; wait`

const stubbornOnes = async (running: Running) => [await pidOf(running, "self"), await pidOf(running, "job")] as const

describe.each(["with", "without"])("the processes of a command, %s the C library", (LIBC) => {
  const guarded = (script: string, silenceMs = patientMs) =>
    run([`${silenceMs}`, "sh", "-c", script], { LIBC }, program)

  it("ends with the command, and its exit code is returned", async () => {
    const running = guarded("sleep 600 & echo job $!; exit 7")
    const job = await pidOf(running, "job")
    expect(await running.ended).toBe(7)
    await gone(job)
  })

  it.each<NodeJS.Signals>(["SIGTERM", "SIGINT", "SIGHUP", "SIGKILL"])(
    "ends when synod lock is ended by %s, even if it ignores SIGTERM",
    async (signal) => {
      const running = guarded(stubborn)
      const [self, job] = await stubbornOnes(running)
      expect(await running.stop(signal)).toBe(signal === "SIGKILL" ? 137 : 130)
      await Promise.all([gone(self), gone(job)])
    },
  )

  it("ends when synod lock is paused for too long, with a message", async () => {
    const running = guarded(stubborn, 3000)
    const [self, job] = await stubbornOnes(running)
    void running.stop("SIGSTOP")
    await running.printed(/^synod lock was paused, or the machine slept, /)
    await Promise.all([gone(self), gone(job)])
    expect(await running.stop("SIGCONT")).toBe(137)
  })

  it("ends even if it is stopped together with its guard", async () => {
    const running = guarded("echo self $$; kill -STOP 0")
    const self = await pidOf(running, "self")
    expect(await running.stop()).toBe(130)
    await gone(self)
  })

  it("ends even if it stops its guard after synod lock has begun to leave", async () => {
    const running = guarded(`trap 'kill -STOP $PPID' TERM; echo self $$; while :; do sleep 1 & wait; done`)
    const self = await pidOf(running, "self")
    expect(await running.stop()).toBe(130)
    await gone(self)
  })

  it("ends when its guard is killed", async () => {
    const running = guarded(`echo guard $PPID; ${stubborn}`)
    const ones = await stubbornOnes(running)
    process.kill(await pidOf(running, "guard"), "SIGKILL")
    expect(await running.ended).toBe(137)
    await Promise.all(ones.map(gone))
  })

  it("can signal its own group, and continues", async () => {
    expect(await guarded(`trap "" HUP INT TERM USR1; for s in HUP INT TERM USR1; do kill -$s 0; done; exit 7`).ended)
      .toBe(7)
  })
})

it("a command gets its environment variables unchanged, in any encoding", async () => {
  const line = `X=$(printf 'caf\\351') exec "$@" sh -c 'printf %s "$X" | od -An -tx1'`
  const { out } = await execute("sh", ["-c", line, "sh", ...running(program, `${patientMs}`)])
  expect(out.trim()).toBe("63 61 66 e9")
})

/** Runs a line of shell on its own terminal, and can type there. "guarded" in the line stands for the program. */
const onTerminal = (line: string) => {
  const guarded = running(program, `${patientMs}`).join(" ")
  // `script` runs the line with $SHELL. Shells differ: after Ctrl-C, dash exits while bash runs the rest of the line.
  const env = { ...process.env, SHELL: "/bin/bash" }
  const terminal = spawn("script", ["-qec", line.replaceAll("guarded", guarded), "/dev/null"], { env })
  return { ...follow(terminal), type: (text: string) => terminal.stdin.write(text) }
}

describe("on a terminal", () => {
  it("a command reads from standard input and from the terminal, and afterwards the shell does", async () => {
    const terminal = onTerminal(
      `guarded sh -c 'echo name?; read name; echo word?; read word </dev/tty; echo "$name $word"'; read next; echo "then $next"`,
    )
    await terminal.printed(/^name\?/)
    terminal.type("Ada\n")
    await terminal.printed(/^word\?/)
    terminal.type("sesame\n")
    await terminal.printed(/^Ada sesame/)
    terminal.type("Grace\n")
    await terminal.printed(/^then Grace/)
    expect(await terminal.ended).toBe(0)
  })

  it("the next program in a pipeline can use it, or the command if only that needs it", async () => {
    const pager = onTerminal(
      `guarded echo colour | sh -c 'read line; echo "$line?"; read answer </dev/tty; echo "got $answer"'`,
    )
    await pager.printed(/^colour\?/)
    pager.type("blue\n")
    await pager.printed(/^got blue/)
    const command = onTerminal(`guarded sh -c 'echo word?; read word </dev/tty; echo "got $word"' | cat`)
    await command.printed(/^word\?/)
    command.type("sesame\n")
    await command.printed(/^got sesame/)
    expect(await Promise.all([pager.ended, command.ended])).toEqual([0, 0])
  })

  it("Ctrl-C ends synod lock and a command that ignores it, and Ctrl-Z stops neither", async () => {
    const terminal = onTerminal(`guarded sh -c '${stubborn.replaceAll("'", `'\\''`)}'; echo code $?`)
    const ones = await stubbornOnes(terminal)
    terminal.type("\x1a\x03")
    await Promise.all(ones.map(gone))
    // The terminal shows Ctrl-C where it was typed.
    await terminal.printed(/^(\^C)?code 130/)
    expect(await terminal.ended).toBe(0)
  })
})
