/** People must be able to find their page: the manual has the terms that they know. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'

/** Terms from the headings of Apache Kafka's documentation, and the page of our manual that covers each term. */
const KAFKA_TERMS = {
  Authentication: 'operate/tls',
  Authorization: 'operate/acls',
  'Balancing leadership': 'operate/scaling',
  'Broker Configs': 'reference/options',
  'Consumer Rebalance Protocol': 'use/groups',
  'Delivery Semantics': 'start/concepts',
  'Expanding your cluster': 'operate/scaling',
  'Geo-Replication': 'operate/standby',
  KRaft: 'operate/quorum',
  'Log Compaction': 'use/cli',
  Monitoring: 'operate/monitoring',
  'Multi-Tenancy': 'operate/acls',
  'Share Groups': 'use/share-groups',
  'Tiered Storage': 'operate/tiered-storage',
  'Topic Configs': 'reference/options',
}

/** Terms from the headings of Redpanda's documentation, and the page of our manual that covers each term. */
const REDPANDA_TERMS = {
  'Access Control Lists': 'operate/acls',
  'Cluster Balancing': 'operate/scaling',
  'Audit Logging': 'operate/acls',
  'Decommission Brokers': 'operate/quorum',
  'Disaster Recovery': 'operate/standby',
  'Follower Fetching': 'operate/replication',
  'High Availability': 'operate/replication',
  'Kafka Compatibility': 'reference/compatibility',
  'Production Readiness Checklist': 'operate/operations',
  'Rack Awareness': 'operate/replication',
  'Rolling Restart': 'operate/quorum',
  'Schema ID Validation': 'use/registry',
  Sizing: 'operate/performance',
  'TLS Encryption': 'operate/tls',
  'Topic Recovery': 'operate/restore',
}

const OTHER_TERMS = { JBOD: 'operate/disks', mTLS: 'operate/tls', Testcontainers: 'testing/runners' }

test('each usual term is in a heading of the page that answers it', () => {
  const missing = Object.entries({ ...KAFKA_TERMS, ...REDPANDA_TERMS, ...OTHER_TERMS }).filter(([term, page]) => {
    const headings = readFileSync(`docs/${page}.md`, 'utf8').match(/^#+ .*/gm) ?? []
    return !headings.some(heading => heading.toLowerCase().includes(term.toLowerCase()))
  })
  assert.deepEqual(missing, [])
})
