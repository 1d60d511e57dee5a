// The Node.js app of walk.py. Its file `release` has a number and a kind: good, crash, late or sick.
const fs = require('fs');
const [number, kind] = fs.readFileSync('release', 'utf8').trim().split(' ');

if (kind === 'crash') throw new Error('this release cannot start');
require('http').createServer((request, response) => {
  const [, id, delay] = request.url.split('/');

  if (id === 'health') {
    response.statusCode = kind === 'sick' ? 500 : 200;
    return response.end();
  }
  console.log(`served ${id}`);
  setTimeout(() => response.end(`${number} ${process.env.COLOR}`), +delay);
}).listen(+process.argv[2], '127.0.0.1', () => {
  if (kind === 'late') setTimeout(() => process.exit(1), 300);
});
