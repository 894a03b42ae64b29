import { readFile } from 'node:fs/promises'
import { type BucketLocation, StoreUrlError } from '../../config/tiering/store-url.js'
import type { Millis } from '../../runtime/ports.js'
import { type Profile, readProfile, type Variables } from './aws-profile.js'
import { HttpClient } from './http-client.js'
import type { Proxies } from './proxies.js'
import { S3Error } from './s3-error.js'

/** The user's AWS settings. All are optional, because a login at Amazon MSK has no bucket. */
export type AwsLocation = Partial<BucketLocation>

export interface AwsSetting {
  /** Where the value comes from, for messages. */
  readonly name: string
  readonly value: string
}

/** Looks up settings by several names, in order. A name with `AWS_` is a variable; any other is in the profile. */
export class AwsSettings {
  readonly profile: Profile
  readonly #variables: Variables

  constructor(profile: Profile, variables: Variables) {
    this.profile = profile
    this.#variables = variables
  }

  find(...names: string[]): AwsSetting | undefined {
    for (const name of names) {
      const isVariable = name.startsWith('AWS_')
      const value = isVariable ? this.#variables[name] : this.profile.get(name)
      if (value) return { name: isVariable ? name : `${name} of the profile`, value }
    }
    return undefined
  }

  /** Returns the value in lower case. Throws if it is not one of `allowed`. */
  choice<const T extends string>(allowed: readonly T[], ...names: string[]): T | undefined {
    const setting = this.find(...names)
    const value = setting?.value.trim().toLowerCase() as T
    if (setting === undefined || allowed.includes(value)) return value
    throw new S3Error('refused', `${setting.name} must be ${allowed.join(' or ')}`)
  }

  /** Returns a boolean setting only if it is true. */
  enabled(...names: string[]): AwsSetting | undefined {
    return this.choice(['true', 'false'], ...names) === 'true' ? this.find(...names) : undefined
  }

  get region(): AwsSetting | undefined {
    return this.find('AWS_REGION', 'AWS_DEFAULT_REGION', 'region')
  }
}

export async function readAwsSettings(location: AwsLocation, variables: Variables): Promise<AwsSettings> {
  return new AwsSettings(await readProfile(location.profile, variables), variables)
}

/** Creates an HTTP client with the user's CA bundle and proxies. */
export async function createHttpClient(settings: AwsSettings, proxies: Proxies, idleMs: Millis): Promise<HttpClient> {
  const bundle = settings.find('AWS_CA_BUNDLE', 'ca_bundle')
  const authorities = bundle && (await readText(bundle.value, 'the CA bundle'))
  // Node.js would take an empty bundle for none, and trust its own authorities.
  if (authorities === '') throw new S3Error('refused', `the file in ${bundle!.name} is empty`)
  return new HttpClient(idleMs, authorities, proxies)
}

/** Returns the value of a setting after one of the checks for store URLs. */
export function checkedValue(
  setting: AwsSetting | undefined,
  check: (value: string, name: string) => void,
): string | undefined {
  try {
    if (setting !== undefined) check(setting.value, setting.name)
    return setting?.value
  } catch (error) {
    throw error instanceof StoreUrlError ? new S3Error('refused', error.message) : error
  }
}

export function readText(path: string, what: string): Promise<string> {
  return readFile(path, 'utf8').catch(error => {
    throw new S3Error('refused', `cannot read ${what}: ${error.message}`)
  })
}
