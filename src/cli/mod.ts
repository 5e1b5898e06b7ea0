/**
 * The program `synod`, for programs that deploy services of their own like the ready-made ones.
 *
 * @module
 */
export { main, type Options } from "./program.ts"
export type { Application, Routes, RouteServices, Run, Singleton } from "../serve/Application.ts"
export type { Services } from "../serve/services.ts"
