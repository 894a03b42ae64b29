import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Command } from '../../controller/command.js'
import type { ControllerRequests, RunOptions } from '../../controller/controller-driver.js'

/** Wraps the controller of this process and remembers whether it responded with NOT_CONTROLLER. */
export class WatchedController implements ControllerRequests {
  readonly #inner: ControllerRequests
  #wasLost = false

  constructor(inner: ControllerRequests) {
    this.#inner = inner
  }

  /** Whether the local controller has answered NOT_CONTROLLER, so that the request must be forwarded. */
  get wasLost(): boolean {
    return this.#wasLost
  }

  async run<Response>(command: Command<Response>, options?: RunOptions): Promise<Response> {
    try {
      return await this.#inner.run(command, options)
    } catch (error) {
      if (error instanceof ApiError && error.code === ErrorCode.NOT_CONTROLLER) this.#wasLost = true
      throw error
    }
  }
}
