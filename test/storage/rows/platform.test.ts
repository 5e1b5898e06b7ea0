/** What an operator reads when the store's native part does not load. */
import { expect, it } from "vitest"
import { whyNotLoaded } from "../../../src/storage/rows/platform.ts"

const tooOld = (library: string, version: string) =>
  new Error(
    `/lib/${library}: version \`${version}' not found (required by /srv/rocksdb-js.node)\n  path: /srv/rocksdb-js.node`,
  )

it.each([
  [
    tooOld("libstdc++.so.6", "GLIBCXX_3.4.30"),
    /^this system's libstdc\+\+ lacks GLIBCXX_3.4.30; install that of GCC 12/,
  ],
  [tooOld("libc.so.6", "GLIBC_2.34"), /^this system's glibc lacks GLIBC_2.34; use a newer system/],
  [
    new Error("libstdc++.so.6: cannot open shared object file: No such file or directory"),
    /^this system lacks libstdc\+\+.so.6;/,
  ],
  [
    new Error("Error loading shared library libgcc_s.so.1: No such file or directory"),
    /^this system lacks libgcc_s.so.1;/,
  ],
  [Object.assign(new Error("Requires ffi access"), { name: "NotCapable" }), /pass --allow-ffi$/],
  [new Error("Unable to locate rocksdb-js native binding"), /^Unable to locate .* optional dependencies on linux-x64/],
])("names what is missing: %s", (cause, told) => {
  expect(whyNotLoaded(cause, "linux-x64")).toMatch(told)
})

it("names a platform for which there is no build", () => {
  expect(whyNotLoaded(new Error("Unable to locate"), "linux-s390x")).toBe(
    "it has no build for linux-s390x; use Linux on x64 or arm64",
  )
})
