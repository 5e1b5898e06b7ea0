/**
 * Explains why the native part of the store cannot be loaded on this machine.
 *
 * @module
 */
import process from "node:process"
import { Predicate } from "effect"
import { messageOf } from "../../internal/messageOf.ts"

const platforms = ["linux", "darwin", "win32"].flatMap((system) => [`${system}-x64`, `${system}-arm64`])

const newerSystem = "use a newer system or image, such as Debian 12 or Ubuntu 22.04"

/** The system's loader has no codes, so these are the words of glibc's and musl's. */
const oldLibrary = /: version `((GLIBC|GLIBCXX|CXXABI)_[\d.]+)' not found \(required by /
const missingLibrary = /^(?:Error loading shared library )?(lib[\w+.-]+): (?:cannot open shared object|No such file)/

/** What is missing, and how to get it. */
export const whyNotLoaded = (cause: unknown, platform = `${process.platform}-${process.arch}`): string => {
  const [message] = messageOf(cause).split("\n")
  if (!platforms.includes(platform)) return `it has no build for ${platform}; use Linux on x64 or arm64`
  if (Predicate.hasProperty(cause, "name") && cause.name === "NotCapable") {
    return "Deno does not allow it; pass --allow-ffi"
  }
  const [, version, family] = oldLibrary.exec(`${message}`) ?? []
  if (family === "GLIBC") return `this system's glibc lacks ${version}; ${newerSystem}`
  if (family !== undefined) {
    return `this system's libstdc++ lacks ${version}; install that of GCC 12 or later, or ${newerSystem}`
  }
  const [, library] = missingLibrary.exec(`${message}`) ?? []
  if (library !== undefined) return `this system lacks ${library}; install the package that has it`
  return `${message}; install Synod with its optional dependencies on ${platform} (npm skips them on an old Node), ` +
    "and leave it out of bundles"
}
