//! The requests to compare. Lines that begin with `#` are headings.

pub const ROWS: &str = "\
# The root.
GET
GET /
HEAD /
PUT / value=1
DELETE /
DELETE /?recursive=true
PUT / dir=true
# Methods.
PATCH /a
OPTIONS /a
# A file comes, is read, changes and goes.
GET /a
HEAD /a
PUT /a value=1
GET /a
HEAD /a
GET /a/
GET /a?quorum=true
HEAD /a?quorum=true
PUT /a value=2
PUT /a
PUT /a value=a%20b+c%26%3D%C3%BC
PUT /a value=<&>\"\\
PUT /a?noValueOnSuccess=true value=3
DELETE /a?noValueOnSuccess=true
DELETE /a
PUT /a/b/c value=1
PUT /a/b value=1
PUT /a/b/c/d value=1
# Where the parameters stand, and what they are sent as.
PUT /f?value=query
PUT /f?value=query value=form
PUT /f?value=1&value=2
PUT:text/plain /f value=form
PUT:application/x-www-form-urlencoded;x=y /f value=form
PUT:;; /f value=form
DELETE /f prevValue=other
# Conditions.
PUT /c prevExist=true&value=1
PUT /c prevExist=false&value=1
PUT /c prevExist=false&value=2
PUT /c prevExist=true&value=2
PUT /c prevValue=1&value=3
PUT /c prevValue=2&value=3
PUT /c prevIndex=1&value=4
PUT /c prevValue=x&prevIndex=1&value=4
PUT /c prevIndex=0&value=4
PUT /none prevValue=1&value=2
DELETE /c?prevValue=x
DELETE /c?prevIndex=1
DELETE /none?prevIndex=1
DELETE /c?prevValue=4
# Directories.
PUT /d dir=true
PUT /d dir=true
PUT /d value=1
PUT /d/x/y value=1
PUT /d/_hidden value=1
PUT /d/a value=2
GET /d?sorted=true
GET /d?sorted=true&recursive=true
GET /d/_hidden
GET /d/a/b
GET /d/none/b
PUT /d prevExist=true&ttl=100
PUT /d prevExist=true&ttl=
PUT /d prevValue=1&value=2
DELETE /d
DELETE /d?dir=true
DELETE /d?prevIndex=1
DELETE /d?recursive=true
PUT /e dir=true
DELETE /e?dir=true
# Keys in order.
POST /q value=1
POST /q value=2
POST /q dir=true
POST /q?noValueOnSuccess=true value=3
GET /q?sorted=true
POST / value=1
PUT /q/f value=1
POST /q/f value=1
# Times.
PUT /t value=1&ttl=100
PUT /t refresh=true&ttl=100
PUT /t prevExist=true&refresh=true&ttl=100
PUT /t prevValue=1&refresh=true&ttl=100
PUT /t prevExist=true&value=2&ttl=
PUT /none refresh=true&ttl=100
POST /t2 value=1&ttl=100
# What has happened already is not waited for; indexes before the first key are etcd's own writes.
PUT /w/a value=1
GET /w?wait=true&recursive=true&waitIndex=4
GET /w/a?wait=true&waitIndex=4
GET /w/a?wait=true&quorum=true
GET /w/a?stream=true
# What is wrong with parameters.
PUT /a ttl=x
PUT /a ttl=-1
PUT /a ttl=1.5
PUT /a ttl=18446744073709551616
PUT /a dir=maybe
PUT /a prevExist=maybe
PUT /a prevExist=
PUT /a prevValue=
PUT /a prevIndex=x
PUT /a prevIndex=
PUT /a refresh=x
PUT /a refresh=true&value=1
PUT /a refresh=true
PUT /a refresh=true&ttl=
PUT /a noValueOnSuccess=x
PUT /a wait=true
HEAD /a?wait=true
GET /a?recursive=x
GET /a?sorted=x
GET /a?quorum=
GET /a?stream=x
GET /a?wait=x
GET /a?waitIndex=x
GET /a?waitIndex=-1
GET /a?recursive=T&sorted=F&quorum=0&stream=FALSE&wait=False
PUT /a value=%zz
PUT /a value=%
PUT /a value=1;ttl=2
GET /a?x=%q
DELETE /a?prevValue=
PUT /a ttl=x&prevIndex=x&dir=x&wait=x
PUT /a ttl=x&prevExist=x&refresh=x
# Paths.
PUT /a%20b/c+d%2Fe value=1
GET /a%20b?recursive=true
GET /%C3%BC
PUT /..a/.b value=1
";
