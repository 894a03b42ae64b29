const CIRCLE = 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18'

const PATHS = {
  health: 'M3 12h4l3-7 4 14 3-7h4',
  topics: 'M12 4 3 8l9 4 9-4zM3 12l9 4 9-4M3 16l9 4 9-4',
  messages: 'M3 6h18v13H3zM3 7l9 7 9-7',
  groups: 'M9 5a3 3 0 1 0 0 6 3 3 0 0 0 0-6M3 20c0-7 12-7 12 0M16 5c4 1 4 5 0 6M18 15q3 1 3 5',
  transactions: 'M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4',
  schemas: 'M9 4C3 4 9 12 3 12c6 0 0 8 6 8M15 4c6 0 0 8 6 8-6 0 0 8-6 8',
  configs: 'M4 7h16M4 17h16M9 4v6M15 14v6',
  access: 'M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3',
  nodes: 'M4 4h16v6H4zM4 14h16v6H4zM8 7h.01M8 17h.01',
  timeline: 'M4 6h8M8 12h9M13 18h7',
  good: `${CIRCLE}M8 12l3 3 5-6`,
  info: `${CIRCLE}M12 11v5M12 8h.01`,
  warning: 'M12 4 2.5 20h19zM12 10v4M12 17h.01',
  bad: `${CIRCLE}M9 9l6 6M15 9l-6 6`,
  theme: 'M20 14A8.5 8.5 0 1 1 10 4c-2 7 3 12 10 10',
  logout: 'M10 4H5v16h5M10 12h10M16 8l4 4-4 4',
  menu: 'M4 7h16M4 12h16M4 17h16',
  close: 'M6 6l12 12M18 6 6 18',
  plus: 'M12 5v14M5 12h14',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  search: 'M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14M16 16l4 4',
  filter: 'M4 5h16l-6 8v6l-4-2v-4z',
  columns: 'M4 5h16v14H4zM9.3 5v14M14.7 5v14',
  help: `${CIRCLE}M9.5 9.5a2.5 2.5 0 1 1 4 2c-1 .7-1.5 1-1.5 2M12 16.5h.01`,
  refresh: 'M19.5 13A7.5 7.5 0 1 1 18 7.5M19 4v4.5h-4.5',
  download: 'M12 4v11M7.5 11l4.5 4.5 4.5-4.5M5 20h14',
  play: 'M7 5v14l12-7z',
  pause: 'M8 5v14M16 5v14',
  up: 'M7 14l5-5 5 5',
  down: 'M7 10l5 5 5-5',
  left: 'M14 7l-5 5 5 5',
  right: 'M10 7l5 5-5 5',
}

export type IconName = keyof typeof PATHS

/** A decorative icon, hidden from screen readers. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  )
}
