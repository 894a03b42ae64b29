import { entryOf } from '../../base/lists.js'
import { AclIndex } from '../acl/acl-index.js'
import type {
  AclEntry,
  AclsImage,
  DelegationToken,
  DelegationTokensImage,
  ProducerIdsImage,
  ScramCredential,
  ScramImage,
} from '../image.js'
import type { MetadataRecordValues } from '../record.js'

/** Producer id blocks, built by replaying records. */
export class ProducerIdsState implements ProducerIdsImage {
  nextProducerId = 0

  replayProducerIds({ nextProducerId }: MetadataRecordValues['ProducerIdsRecord']): void {
    if (nextProducerId < this.nextProducerId) {
      throw new Error(
        `ProducerIdsRecord decreases the next producer id from ${this.nextProducerId} to ${nextProducerId}`,
      )
    }
    this.nextProducerId = nextProducerId
  }

  copyFrom(other: ProducerIdsImage): void {
    this.nextProducerId = other.nextProducerId
  }
}

/** Access control entries, built by replaying records. */
export class AclsState implements AclsImage {
  readonly index = new AclIndex()
  readonly #entries = new Map<string, AclEntry>()

  get entries(): ReadonlyMap<string, AclEntry> {
    return this.#entries
  }

  replayAccessControlEntry(record: MetadataRecordValues['AccessControlEntryRecord']): void {
    const { id, resourceType, resourceName, patternType, principal, host, operation, permissionType } = record
    const entry = { id, resourceType, resourceName, patternType, principal, host, operation, permissionType }
    this.#set(entry)
  }

  replayRemoveAccessControlEntry({ id }: MetadataRecordValues['RemoveAccessControlEntryRecord']): void {
    if (!this.#delete(id)) throw new Error(`RemoveAccessControlEntryRecord for ${id}, which does not exist`)
  }

  copyFrom(other: AclsImage): void {
    this.#entries.clear()
    this.index.clear()
    for (const entry of other.entries.values()) this.#set(entry)
  }

  #set(entry: AclEntry): void {
    this.#delete(entry.id)
    this.#entries.set(entry.id, entry)
    this.index.add(entry)
  }

  #delete(id: string): boolean {
    const entry = this.#entries.get(id)
    if (entry !== undefined) this.index.remove(entry)
    return this.#entries.delete(id)
  }
}

const noUsers: ReadonlyMap<string, ScramCredential> = new Map()
const scramMechanisms = [1, 2]

/** SCRAM credentials, built by replaying records. */
export class ScramState implements ScramImage {
  readonly #byMechanism = new Map<number, Map<string, ScramCredential>>()
  readonly #origins = new WeakMap<ScramCredential, object>()

  credential(mechanism: number, user: string): ScramCredential | undefined {
    return this.#byMechanism.get(mechanism)?.get(user)
  }

  users(mechanism: number): ReadonlyMap<string, ScramCredential> {
    return this.#byMechanism.get(mechanism) ?? noUsers
  }

  origin(mechanism: number, user: string): object | undefined {
    const credential = this.credential(mechanism, user)
    return credential && (this.#origins.get(credential) ?? credential)
  }

  replayUserScramCredential(record: MetadataRecordValues['UserScramCredentialRecord']): void {
    const { name, mechanism, iterations } = record
    if (!scramMechanisms.includes(mechanism)) throw new Error(`UserScramCredentialRecord with mechanism ${mechanism}`)
    const users = entryOf(this.#byMechanism, mechanism, () => new Map())
    // Copy the bytes, because a decoded record only holds views of the read buffer.
    const salt = Buffer.from(record.salt)
    const storedKey = Buffer.from(record.storedKey)
    const serverKey = Buffer.from(record.serverKey)
    const credential = { salt, storedKey, serverKey, iterations }
    this.#origins.set(credential, this.origin(mechanism, name) ?? credential)
    users.set(name, credential)
  }

  replayRemoveUserScramCredential({ name, mechanism }: MetadataRecordValues['RemoveUserScramCredentialRecord']): void {
    if (!this.#byMechanism.get(mechanism)?.delete(name)) {
      throw new Error(
        `RemoveUserScramCredentialRecord for user '${name}', mechanism ${mechanism}, which does not exist`,
      )
    }
  }

  copyFrom(other: ScramImage): void {
    for (const mechanism of scramMechanisms) {
      const users = other.users(mechanism)
      for (const [name, { storedKey }] of this.users(mechanism)) {
        const next = users.get(name)
        if (next === undefined || Buffer.compare(next.storedKey, storedKey) !== 0) continue
        this.#origins.set(next, this.origin(mechanism, name)!)
      }
      if (users.size > 0) this.#byMechanism.set(mechanism, new Map(users))
      else this.#byMechanism.delete(mechanism)
    }
  }
}

/** Delegation tokens, built by replaying records. */
export class DelegationTokensState implements DelegationTokensImage {
  readonly #tokens = new Map<string, DelegationToken>()

  get tokens(): ReadonlyMap<string, DelegationToken> {
    return this.#tokens
  }

  replayDelegationToken(record: MetadataRecordValues['DelegationTokenRecord']): void {
    const { tokenId, owner, requester, issueTimestamp, maxTimestamp, expirationTimestamp } = record
    const renewers = [...record.renewers]
    const token = { tokenId, owner, requester, renewers, issueTimestamp, maxTimestamp, expirationTimestamp }
    this.#tokens.set(tokenId, token)
  }

  replayRemoveDelegationToken({ tokenId }: MetadataRecordValues['RemoveDelegationTokenRecord']): void {
    if (!this.#tokens.delete(tokenId)) throw new Error('RemoveDelegationTokenRecord for a token that does not exist')
  }

  copyFrom(other: DelegationTokensImage): void {
    this.#tokens.clear()
    for (const [id, token] of other.tokens) this.#tokens.set(id, token)
  }
}
