<!-- Tells a student that their drafts exist only in this tab. -->
<p class="card fault" role="alert">
  This browser’s storage is blocked or full, so your work will be lost when you close or reload this tab. Download your
  hand-in before you leave.
</p>
