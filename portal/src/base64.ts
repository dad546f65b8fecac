// Files for requests in JSON.

export function base64(file: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    // The result is a data URL, whose content follows its last comma. That of an empty file may have none.
    reader.onload = () => resolve(file.size === 0 ? "" : (String(reader.result).split(",").at(-1) ?? ""));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });
}
