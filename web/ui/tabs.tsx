import { links, urlWith, useParams } from './router.js'

interface Tab<Id extends string = string> {
  readonly id: Id
  readonly label: string
  /** The link of the tab. Defaults to the current URL with `tab=ID`, without the parameters filter, sort and page. */
  readonly href?: string
}

/** The tab that the URL names, or the first one. */
export function useTab<Id extends string>(tabs: readonly Tab<Id>[]): Id {
  const named = useParams().get('tab')
  return (tabs.find(({ id }) => id === named) ?? tabs[0]!).id
}

/** Tabs are links, because each has its own URL. */
export function Tabs({ label, tabs, current }: { label: string; tabs: readonly Tab[]; current: string }) {
  useParams()
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((tab, index) => (
        <a
          key={tab.id}
          href={tab.href ?? urlWith({ tab: index > 0 && tab.id, filter: null, sort: null, page: null })}
          aria-current={tab.id === current ? 'page' : undefined}
        >
          {tab.label}
        </a>
      ))}
    </nav>
  )
}

/** The tabs that link the overview, the messages and the configs of a topic. */
export function TopicTabs({ topic, current }: { topic: string; current: 'overview' | 'messages' | 'configs' }) {
  const tabs = [
    { id: 'overview', label: 'Overview', href: links.topic(topic) },
    { id: 'messages', label: 'Messages', href: links.messages(topic) },
    { id: 'configs', label: 'Configs', href: links.configs('topic', topic) },
  ]
  return <Tabs label="Topic" tabs={tabs} current={current} />
}
