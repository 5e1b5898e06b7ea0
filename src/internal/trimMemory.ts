/**
 * Gives memory back to the system. Deno frees megabytes once it has loaded a program, and glibc would keep them for good.
 *
 * @module
 */
import { Result } from "effect"

const symbols = { malloc_trim: { parameters: ["usize"], result: "i32" } } as const

interface Library {
  readonly symbols: { readonly malloc_trim: (keptBytes: bigint) => number }
  readonly close: () => void
}

interface Deno {
  readonly permissions: { readonly querySync: (of: { readonly name: "ffi" }) => { readonly state: string } }
  readonly dlopen: (name: string, wanted: typeof symbols) => Library
}

/** Takes about 3 ms. Returns false unless this is Deno with glibc. It asks for no permission. */
export const trimMemory = (): boolean => {
  const deno: Deno | undefined = Reflect.get(globalThis, "Deno")
  if (deno?.permissions.querySync({ name: "ffi" }).state !== "granted") return false
  const libc = Result.getOrUndefined(Result.try(() => deno.dlopen("libc.so.6", symbols)))
  libc?.symbols.malloc_trim(0n)
  libc?.close()
  return libc !== undefined
}
