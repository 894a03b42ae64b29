/** The metadata log of a released version has these names in the registrations of brokers. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { reportingFeature, sharePageCache, wasKilled } from '#src/metadata/registration/recovery-features.js'

const registered = (...names: string[]) => ({
  features: names.map(name => ({ name, minSupportedVersion: 0, maxSupportedVersion: 0 })),
})

test('stored registrations keep their meaning for unclean recovery', () => {
  const stored = registered('ottla.log.ends:R9kMNGqiRMeAFOWB2S6ElQ', 'ottla.killed')
  assert.ok(wasKilled(stored))
  assert.ok(sharePageCache(stored, { features: [reportingFeature('R9kMNGqiRMeAFOWB2S6ElQ')] }))
  assert.ok(!sharePageCache(registered('ottla.log.ends:'), { features: [reportingFeature(null)] }))
})
