import { writeFileSync } from 'node:fs'
import { RECORDED, recordingOf } from '../../../src/security/tls/recorded-setups.js'
import { protocolsOf, runOnOttla, startPeer, type TlsResult, type TlsSetup } from '../../../src/security/tls/setups.js'
import { succeeds, systemPackages } from '../../cache.js'
import { askKafkaCode } from '../kafka-code.js'
import type { Outcome, Part } from '../part.js'
import { chainSetups } from './chains.js'
import { explained } from './explained.js'
import { hostSetups } from './hosts.js'
import { optionSetups, storeSetups } from './options.js'
import { Pki } from './pki.js'

/** With `UPDATE=1`, the set-ups without files are recorded with Kafka's results, which the unit tests use. */
export const tlsPart: Part = {
  about: 'key stores, trust stores, chains, key purposes, host names and ssl.* options',
  explained,
  async run(folder) {
    await systemPackages([{ packages: ['openssl'], present: () => succeeds('openssl', ['version']) }])
    const pki = new Pki(folder)
    const withoutFiles = [...chainSetups(pki), ...hostSetups(pki), ...optionSetups(pki)]
    const setups = [...withoutFiles, ...storeSetups(pki)]
    const results = await runOnKafka(setups)
    if (process.env.UPDATE === '1') {
      writeFileSync(
        RECORDED,
        recordingOf(withoutFiles.map((setup, index) => ({ ...setup, kafka: results[index]!.result }))),
      )
    }
    const outcomes: Outcome[] = []
    for (const [index, setup] of setups.entries()) {
      for (const protocol of protocolsOf(setup)) {
        const [kafka, ottla] = [results[index]!, await runOnOttla(setup, protocol)]
        const name = protocol === 'https' ? `HTTPS ${setup.name}` : setup.name
        outcomes.push({
          name,
          kafka: kafka.result,
          ottla: ottla.result,
          details: `${kafka.reason}\n${ottla.reason}`.trim(),
        })
      }
    }
    return outcomes
  },
}

async function runOnKafka(setups: readonly TlsSetup[]): Promise<TlsResult[]> {
  const peers = await Promise.all(setups.map(startPeer))
  try {
    const inputs = setups.map(({ side, options, host }, index) => ({ side, options, host, port: peers[index]!.port }))
    return await askKafkaCode<TlsResult>('Tls.java', inputs)
  } finally {
    for (const peer of peers) peer.close()
  }
}
