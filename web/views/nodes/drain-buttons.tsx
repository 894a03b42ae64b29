import { useState } from 'preact/hooks'
import type { BrokerRow, LogDirRow } from '#src/services/console/api/nodes/types.js'
import { api, Button, Dialog, Loaded, notify, Select } from '../../ui/index.js'
import { useBrokers } from './brokers.js'
import { placeName, TaskButton, TaskDialog } from './task-dialog.js'

/** A Drain button that first asks which broker to drain. */
export function DrainAnyButton() {
  const [step, setStep] = useState<'closed' | 'choosing' | number>('closed')
  const close = () => setStep('closed')
  return (
    <>
      <Button writes onClick={() => setStep('choosing')}>
        Drain
      </Button>
      {step === 'choosing' && <BrokerChoice onChoose={setStep} onClose={close} />}
      {typeof step === 'number' && <TaskDialog first={{ kind: 'drain', broker: step }} onClose={close} />}
    </>
  )
}

function BrokerChoice({ onChoose, onClose }: { onChoose(broker: number): void; onClose(): void }) {
  const listing = useBrokers()
  const [chosen, setChosen] = useState('')
  const choose = () => {
    onChoose(Number(chosen))
    return false
  }
  return (
    <Dialog title="Drain a broker" submitLabel="Preview" canSubmit={chosen !== ''} onSubmit={choose} onClose={onClose}>
      <Loaded of={listing}>
        {({ brokers }) => (
          <Select
            label="Broker"
            hint="Drain a broker before you decommission it. To drain one log directory, open the broker's page."
            options={[
              { value: '', label: 'Choose…' },
              ...brokers.map(({ broker }) => ({ value: `${broker}`, label: `Broker ${broker}` })),
            ]}
            value={chosen}
            onChange={setChosen}
          />
        )}
      </Loaded>
    </Dialog>
  )
}

/** The Drain and Uncordon buttons of a broker, or of one of its disks. */
export function DrainButtons({ of: row, disk, isSmall }: { of: BrokerRow; disk?: LogDirRow; isSmall?: boolean }) {
  const [isOpen, setOpen] = useState(false)
  const place = { broker: row.broker, directory: disk?.directory }
  const name = placeName(place)
  const uncordon = async () => {
    await api('POST', '/api/nodes/uncordon', place)
    notify(`Uncordoned ${name}.`)
  }
  return (
    <span class="row-buttons drain-buttons">
      {(disk ? [disk] : (row.disks ?? [])).some(({ isCordoned }) => isCordoned) && (
        <Button writes isSmall={isSmall} aria-label={`Uncordon ${name}`} onClick={() => setOpen(true)}>
          Uncordon
        </Button>
      )}
      <TaskButton task={{ kind: 'drain', ...place }} isSmall={isSmall} label={`Drain ${name}`}>
        Drain
      </TaskButton>
      {isOpen && (
        <Dialog title={`Uncordon ${name}`} submitLabel="Uncordon" onSubmit={uncordon} onClose={() => setOpen(false)}>
          <p>New partitions may get replicas on {name} again. To move existing replicas there, balance the cluster.</p>
        </Dialog>
      )}
    </span>
  )
}
