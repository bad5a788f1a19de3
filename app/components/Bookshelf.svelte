<!-- Decoration: a row of books, one of which leans on the others. -->
<script lang="ts"></script>

<svg viewBox="0 0 220 64" width="220" height="64" aria-hidden="true">
  <g>
    <rect x="6" y="12" width="14" height="48" rx="1.5" fill="#1f5c4d" />
    <rect x="22" y="6" width="18" height="54" rx="1.5" fill="#8c3b2a" />
    <rect x="42" y="18" width="11" height="42" rx="1.5" fill="#b9852f" />
    <rect x="55" y="10" width="15" height="50" rx="1.5" fill="#1f5c4d" />
    <rect x="72" y="22" width="20" height="38" rx="1.5" fill="#34486b" />
    <rect x="94" y="8" width="12" height="52" rx="1.5" fill="#8c3b2a" />
    <rect x="110" y="12" width="14" height="49" rx="1.5" fill="#b9852f" transform="rotate(11 117 60)" />
    <path
      d="M22 16h18M22 20h18M55 50h15M94 18h12M72 30h20M72 34h20"
      stroke="#f8f3e9"
      stroke-opacity="0.65"
      fill="none"
    />
  </g>
  <path d="M0 61.5h220" style:stroke="var(--ink)" stroke-width="3" />
</svg>

<style>
  svg {
    max-width: 100%;
  }
</style>
