<!-- The class's shared ring. -->
<main></main>
