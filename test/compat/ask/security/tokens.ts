import { allow } from '../../../support/acls.js'
import { ask, inVersions, type Step } from '../step.js'
import { setAcls, untilApplied } from './acls.js'

/** They differ between two clusters. Refusals are compared with them. */
const ignore = [
  'tokenId',
  'hmac',
  ...['issue', 'expiry', 'max'].flatMap(time => [`${time}Timestamp`, `${time}TimestampMs`]),
]
const USERS = ['admin', 'alice', 'bob', 'carol', 'nobody']

const principal = (principalName: string, principalType = 'User') => ({ principalType, principalName })
const owner = (ownerPrincipalName: string | null) => ({ ownerPrincipalType: 'User', ownerPrincipalName })
/** Saves the HMAC as $NAME. */
const savedAs = (name: string): Step => ({ ignore, save: { [name]: '/hmac' } })

const create = (user: string, request: object, more: Step = {}, version = 3): Step =>
  ask('CreateDelegationToken', version, { maxLifetimeMs: -1, ...request }, { user, ...more })
const renew = (user: string, hmac: string, renewPeriodMs: number, more: Step = {}, version = 2): Step =>
  ask('RenewDelegationToken', version, { hmac, renewPeriodMs }, { user, ...more })
const expire = (user: string, hmac: string, expiryTimePeriodMs: number, more: Step = {}, version = 2): Step =>
  ask('ExpireDelegationToken', version, { hmac, expiryTimePeriodMs }, { user, ...more })
const describe = (user: string, owners: readonly object[] | null = null, version = 3): Step =>
  ask('DescribeDelegationToken', version, { owners }, { user, ignore, sort: ['tokens'] })

export function tokenSteps(): Step[] {
  return [describe('admin'), ...lifeSteps(), ...refusalSteps(), ...otherOwnerSteps(), ...setAcls([]), describe('admin')]
}

function lifeSteps(): Step[] {
  return inVersions(1, 3, version => {
    const changeVersion = Math.min(version, 2)
    const more = { controller: version === 3 }
    return [
      create('alice', { renewers: [principal('bob'), principal('a:b')] }, { ...savedAs('token'), ...more }, version),
      ...untilApplied(),
      describe('alice', null, version),
      ...[renew, expire].flatMap(change => [
        ...['alice', 'bob'].map(user => change(user, '$token', 600_000, { ignore, ...more }, changeVersion)),
        ...['admin', 'nobody'].map(user => change(user, '$token', -1, more, changeVersion)),
      ]),
      expire('bob', '$token', -1, { ignore, ...more }, changeVersion),
      ...untilApplied(),
      renew('alice', '$token', -1, more, changeVersion),
    ]
  })
}

function refusalSteps(): Step[] {
  return [
    ...['Group', 'user', ''].map(type => create('alice', { renewers: [principal('bob'), principal('x', type)] })),
    create('alice', owner('bob')),
    create('alice', owner('bob'), { controller: true }),
    create('alice', { ...owner('alice'), ownerPrincipalType: 'Group' }),
    create('alice', { ...owner('bob'), renewers: [principal('x', 'Group')] }),
    ...['', btoa('short'), btoa('h'.repeat(64))].flatMap(hmac => [renew('admin', hmac, -1), expire('admin', hmac, -1)]),
    create('alice', { ...owner(null), maxLifetimeMs: 1 }, savedAs('brief')),
    ...untilApplied(),
    { sleep: 20 },
    describe('alice'),
    ...['alice', 'bob'].flatMap(user => [renew(user, '$brief', 1000), expire(user, '$brief', 1000)]),
    expire('alice', '$brief', -1, { ignore }),
  ]
}

function otherOwnerSteps(): Step[] {
  const filters = [[], ...USERS.map(user => [principal(user)]), [principal('alice', 'Group')]]
  return [
    ...setAcls([allow('carol', 'CREATE_TOKENS', 'USER', 'User:alice')]),
    create('carol', owner('bob')),
    create('carol', { ...owner('alice'), renewers: [principal('bob')] }, savedAs('alice')),
    create('bob', owner('bob'), savedAs('bob')),
    ...untilApplied(),
    ...USERS.map(user => describe(user)),
    ...filters.flatMap(owners => [describe('admin', owners), describe('alice', owners)]),
    renew('carol', '$alice', -1),
    expire('carol', '$alice', -1),
    ...setAcls([
      allow('nobody', 'DESCRIBE_TOKENS', 'USER', 'User:alice'),
      allow('carol', 'DESCRIBE', 'DELEGATION_TOKEN', '*'),
      allow('alice', 'CREATE_TOKENS', 'USER', '*'),
    ]),
    ...USERS.map(user => describe(user)),
    ...['alice', 'bob'].map(user => expire(user, `$${user}`, -1, { ignore })),
  ]
}
