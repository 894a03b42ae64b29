import { Page, Tabs, useParam, useTab } from '../../ui/index.js'
import { BrokerPage } from './broker-page.js'
import { Brokers } from './brokers.js'
import { DrainAnyButton } from './drain-buttons.js'
import { QuorumView } from './quorum.js'
import { Reassignments } from './reassignments.js'
import { RunCard } from './run-card.js'
import { TaskButton } from './task-dialog.js'

const TABS = [
  { id: 'brokers', label: 'Brokers' },
  { id: 'quorum', label: 'Quorum' },
  { id: 'reassignments', label: 'Reassignments' },
] as const

export function View() {
  const tab = useTab(TABS)
  const [node] = useParam('node')
  if (node !== '') return <BrokerPage id={node} />
  return (
    <Page
      title="Nodes"
      description="Brokers, KRaft controllers and partition reassignments."
      actions={
        <>
          <TaskButton task={{ kind: 'balance' }}>Balance</TaskButton>
          <DrainAnyButton />
        </>
      }
    >
      <RunCard />
      <Tabs label="Nodes" tabs={TABS} current={tab} />
      {tab === 'brokers' && <Brokers />}
      {tab === 'quorum' && <QuorumView />}
      {tab === 'reassignments' && <Reassignments />}
    </Page>
  )
}
