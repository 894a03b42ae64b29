/**
 * Transcripts of broker 1, whose peers are 2 and 3. The commands:
 *
 *   2 responses=missing fetches=unused probes=refused connected=no lag=1000   sets how a peer behaves from now on
 *   demoted 2 | fenced 2 | alerted | renewed
 *   wait 1000     lets time pass, and lists the times of each effect
 *   report        shows the delays of the next heartbeat
 */

import { entryOf } from '#src/base/lists.js'
import { type HealthEffect, PeerHealth, type ProbeOutcome, type Traffic } from '#src/health/peer-health.js'
import { TICK_MS } from '#src/runtime/ticker.js'
import { sourceFolder, testTranscripts } from '../../support/transcript.js'

interface Behaviour {
  responses: Traffic
  fetches: Traffic
  probes: ProbeOutcome | 'pending'
  connected: string
  lag: string
}

const HEALTHY: Behaviour = { responses: 'flowing', fetches: 'flowing', probes: 'answered', connected: 'yes', lag: '0' }

function describe(effect: HealthEffect): string {
  if (effect.type === 'standing') return effect.standing
  if (effect.type === 'dismissClients') return 'dismiss clients'
  if (effect.type !== 'probe') return effect.type
  return `${effect.isPadded ? 'padded ' : ''}probe of ${effect.id}${effect.alerts ? ' with alert' : ''}`
}

function describeTimes(times: readonly number[]): string {
  const isSeries = times.length > 2 && times.at(-1)! - times[0]! === (times.length - 1) * TICK_MS
  return isSeries ? `each tick from ${times[0]} to ${times.at(-1)} ms` : `at ${times.join(', ')} ms`
}

testTranscripts(sourceFolder(import.meta.url, 'transcripts'), () => {
  const health = new PeerHealth(1)
  const behaviours = new Map([2, 3].map(id => [id, { ...HEALTHY }]))
  const configs = { timeoutMs: 2000, sessionMs: 9000 }
  let demotedId = -1

  const wait = (ms: number): string[] => {
    const peers = [...behaviours].map(([id, peer]) => ({ ...peer, id, isLeftOpen: peer.connected === 'yes' }))
    const lagMs = new Map(peers.map(({ id, lag }) => [id, Number(lag)]))
    const tick = { type: 'tick', peers, lagMs, diskMs: 0, isStalled: false, pauseMs: 0, demotedId, ...configs } as const
    const times = new Map<string, number[]>()
    for (let passedMs = TICK_MS; passedMs <= ms; passedMs += TICK_MS) {
      for (const effect of health.step(tick)) {
        entryOf(times, describe(effect), () => []).push(passedMs)
        if (effect.type !== 'probe') continue
        const outcome = behaviours.get(effect.id)!.probes
        if (outcome !== 'pending') health.step({ type: 'probed', id: effect.id, outcome })
      }
    }
    return times.size === 0 ? ['nothing'] : [...times].map(([effect, at]) => `${effect}: ${describeTimes(at)}`)
  }

  return command => {
    const [first, ...words] = command.split(' ')
    if (first === 'wait') return wait(Number(words[0]))
    if (first === 'report') {
      const lines = health.report.delays.map(({ kind, to, ms, peakMs }) => `${kind} of ${to}: ${ms}, peak ${peakMs}`)
      return lines.length === 0 ? ['no delays'] : lines
    }
    if (first === 'demoted') demotedId = Number(words[0])
    else if (first === 'fenced') behaviours.delete(Number(words[0]))
    else if (first === 'alerted' || first === 'renewed') health.step({ type: first })
    else Object.assign(behaviours.get(Number(first))!, Object.fromEntries(words.map(word => word.split('='))))
    return []
  }
})
