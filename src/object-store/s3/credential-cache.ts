import type { Millis } from '../../runtime/ports.js'
import type { AwsCredentials } from './credential-sources.js'

/** How long before their expiry credentials are renewed. Non-expiring ones are reloaded at this interval. */
const RENEWAL_MS: Millis = 300_000
const PAUSE_MS: Millis = 10_000

/** Keeps credentials, and renews them in the background while they are still valid. */
export class CredentialCache {
  readonly #find: () => Promise<AwsCredentials>
  readonly #wallTime: () => Millis
  #current: AwsCredentials | null = null
  #renewAt: Millis = 0
  #renewal: Promise<AwsCredentials> | null = null

  constructor(find: () => Promise<AwsCredentials>, wallTime: () => Millis) {
    this.#find = find
    this.#wallTime = wallTime
  }

  async get(): Promise<AwsCredentials> {
    const time = this.#wallTime()
    const current = this.#current
    if (current === null || time >= (current.expiresMs ?? Infinity)) return this.#renew()
    if (time >= this.#renewAt) {
      this.#renewAt = time + PAUSE_MS
      // Ignore a failed renewal for now, because the current credentials are still valid.
      this.#renew().catch(() => {})
    }
    return current
  }

  /** Reloads the credentials after a server has rejected `used`. Resolves with whether they have changed. */
  async replace(used: AwsCredentials): Promise<boolean> {
    const next = this.#current === used || this.#current === null ? await this.#renew() : this.#current
    return (['accessKeyId', 'secretAccessKey', 'sessionToken'] as const).some(part => next[part] !== used[part])
  }

  #renew(): Promise<AwsCredentials> {
    this.#renewal ??= this.#find()
      .then(found => {
        const time = this.#wallTime()
        this.#current = found
        this.#renewAt = Math.max(time + PAUSE_MS, (found.expiresMs ?? time + 2 * RENEWAL_MS) - RENEWAL_MS)
        return found
      })
      .finally(() => (this.#renewal = null))
    return this.#renewal
  }
}
