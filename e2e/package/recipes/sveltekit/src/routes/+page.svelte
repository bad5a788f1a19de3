<form method="post">
  <label>Name <input name="user" /></label> <button>Sign in</button>
</form>
