import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadConfig } from '#src/cli/node/load-config.js'
import type { MetadataDelta } from '#src/metadata/delta.js'
import type { MetadataImage } from '#src/metadata/image.js'
import { ClientQuotasState } from '#src/metadata/state/client-quotas-state.js'
import { userPrincipal } from '#src/security/principal.js'
import { ClientQuotas } from '#src/security/quota/client-quotas.js'
import { METERS_MAX } from '#src/security/quota/meters.js'
import { anonymousSession } from '#src/security/session.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

function setting() {
  const loaded = loadConfig(undefined, { override: {} })
  assert.ok(loaded.ok)
  const clock = new VirtualClock()
  const quotas = new ClientQuotas(loaded.config, clock)
  const clientQuotas = new ClientQuotasState()
  const set = (parts: object, value: number): void => {
    const entity = Object.entries(parts).map(([entityType, entityName]) => ({ entityType, entityName }))
    clientQuotas.replayClientQuota({ entity, key: 'producer_byte_rate', value, remove: false })
    quotas.onMetadata({ clientQuotasChanged: true } as MetadataDelta, { clientQuotas } as unknown as MetadataImage)
  }
  const of = (user: string, clientId: string | null) =>
    quotas.rateOf('producer_byte_rate', {
      session: { ...anonymousSession('::1'), principal: userPrincipal(user) },
      clientId,
    })
  return { clock, quotas, set, of }
}

const BY_PRECEDENCE = [
  { user: 'alice', 'client-id': 'app' },
  { user: 'alice', 'client-id': null },
  { user: 'alice' },
  { user: null, 'client-id': 'app' },
  { user: null, 'client-id': null },
  { user: null },
  { 'client-id': 'app' },
  { 'client-id': null },
]

test('in every combination of entities, the most specific one applies', () => {
  for (let combination = 0; combination < 256; combination++) {
    const { set, of } = setting()
    const ranks = [...BY_PRECEDENCE.keys()].filter(rank => (combination >> rank) & 1)
    for (const rank of ranks) set(BY_PRECEDENCE[rank]!, rank)
    assert.equal(of('alice', 'app')?.perSecond, ranks[0])
    assert.equal(
      of('alice', null)?.perSecond,
      ranks.find(rank => !('client-id' in BY_PRECEDENCE[rank]!)),
    )
  }
})

test('clients share a meter if they differ only in what the entity does not name', () => {
  for (const entity of BY_PRECEDENCE) {
    const { set, of } = setting()
    set(entity, 1)
    const { meter } = of('alice', 'app')!
    assert.equal(of('bob', 'app')?.meter === meter, !('user' in entity))
    assert.equal(of('alice', 'tool')?.meter === meter, !('client-id' in entity))
  }
})

test('endless client ids share one meter, until idle meters are dropped', async () => {
  const { clock, quotas, set, of } = setting()
  set({ 'client-id': null }, 1)
  for (let i = 0; i < METERS_MAX; i++) of('alice', `app-${i}`)!.meter.record(1, clock.now())
  assert.equal(of('alice', 'a')!.meter, of('alice', 'b')!.meter)
  const { version } = quotas
  await clock.advance(11_000)
  assert.notEqual(of('alice', 'a')!.meter, of('alice', 'b')!.meter)
  assert.notEqual(quotas.version, version)
})
