// app/layout.js: reloads the background work in development.
/** @param {{ children: import("react").ReactNode }} props */
export default async function Layout({ children }) {
  // After an edit of the tasks, the next page load starts the new code.
  if (process.env.NODE_ENV === "development") await import("../background.js");
  return (
    <html lang="en">
      <body>{children}</body>
    </html>
  );
}
