/**
 * Holds back the reads of a connection while its client has much left to read.
 *
 * @module
 */

export class Congestion {
  /** The reads that are put off. It is set while the connection is congested. */
  private putOff: Array<() => void> | undefined

  get isOn(): boolean {
    return this.putOff !== undefined
  }

  set(isOn: boolean): void {
    const { putOff } = this
    if (isOn) return void (this.putOff ??= [])
    this.putOff = undefined
    putOff?.forEach((resume) => resume())
  }

  /** Returns true if a read must wait. Then it calls `resume` once that is over. */
  putsOff(resume: () => void): boolean {
    return this.putOff?.push(resume) !== undefined
  }
}
